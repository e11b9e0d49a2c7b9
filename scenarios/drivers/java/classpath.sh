# Sets $classes to the folder of the compiled host, and $jars to the class path of Debian's libraries.
classes=$state/java/classes
jars=/usr/share/java/gson.jar
for jar in slf4j-nop slf4j-api guava curator-client curator-framework curator-recipes zookeeper zookeeper-jute; do
  jars=$jars:/usr/share/java/$jar.jar
done
