# A driver without a library, for drivers_test.cc. It grants every acquire and never uses Redis.
# $1 is a shell command that runs before each message is handled, and can make the driver misbehave.
say() { echo "$1" >&3; }
echo $$ >>pids
while read -r line <&3; do
  echo "$line" >>messages
  echo "Output on stdout is harmless."
  type=${line##*'"type":"'}
  type=${type%%'"'*}
  id=${line#*'"id":'}
  id=${id%%,*}
  eval "$1"
  case $type in
    hello) say '{"type":"hello","protocol":'"${version:-1}"',"snapshot":false,"watchdog":'"${watchdog:-false}"',"claim":"'"${claim:-none}"'","options":["size"]}' ;;
    start) say '{"type":"started"}' ;;
    acquire | held | release) say '{"type":"return","id":'"$id"',"ok":true,"token":"'"$token"'"}' ;;
  esac
done
