// The commands of real servers that the simulator lacks. They are from COMMAND LIST on Redis 7.0
// and 8.12 and on Valkey 9.2. tests/program/run/server_versions_test.py compares them with a real
// server.
#include <string>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {
namespace {

constexpr std::string_view kUnsimulatedUpTo70 =
    " acl|cat acl|deluser acl|dryrun acl|genpass acl|getuser acl|list acl|load acl|log acl|save"
    " acl|setuser bitcount bitfield bitfield_ro bitop bitpos blmpop bzmpop cluster|addslotsrange"
    " cluster|bumpepoch cluster|count-failure-reports cluster|delslotsrange cluster|flushslots"
    " cluster|forget cluster|links cluster|saveconfig cluster|set-config-epoch"
    " command|getkeysandflags copy function|dump function|restore geoadd geodist geohash geopos"
    " georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore"
    " getbit hrandfield latency lcs lmpop lolwut memory|doctor memory|malloc-stats memory|purge"
    " memory|stats migrate module move object pfadd pfcount pfdebug pfmerge pfselftest psync"
    " randomkey replconf restore-asking script|debug setbit sintercard slowlog sort sort_ro"
    " srandmember stralgo swapdb sync touch xack xautoclaim xclaim xgroup xinfo xpending"
    " xreadgroup xsetid zdiff zdiffstore zinter zintercard zmpop zrandmember zrangestore"
    " zremrangebylex zunion zunionstore ";
constexpr std::string_view kUnsimulatedAfter70 =
    " acl|delrole acl|digest acl|getrole acl|roles acl|setrole arcount ardel ardelrange arget"
    " argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring"
    " arscan arseek arset backup bitconvert bitrangeintarray bitroarop bless blmovem bzmove"
    " clusterscan cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations"
    " cluster|migrateslots cluster|migration cluster|myshardid cluster|slot-stats"
    " cluster|syncslots commandlog config|info himport hotkeys increx lmovem phdel phget"
    " phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan phprefixes phscan"
    " phset saddex script|show sdiffcard sexpire sexpireat sexpiretime spersist spexpire"
    " spexpireat spexpiretime spttl sttl sunioncard trimslots vadd vcard vdim vemb vgetattr"
    " vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim xackdel xcfgset xdelex"
    " xidmprecord xnack zmove zmovemember ";

}  // namespace

bool is_unsimulated_command(std::string_view name, const VersionTraits& version) {
  // A module's commands have a prefix, as in JSON.SET. Any server may have loaded that module.
  if (name.find('.') != name.npos || name.ends_with("|help")) return true;
  const std::string word = " " + std::string(name) + " ";
  const bool is_after_70 = (version.missing_commands & kSince72) == 0;
  return kUnsimulatedUpTo70.find(word) != std::string_view::npos ||
         (is_after_70 && kUnsimulatedAfter70.find(word) != std::string_view::npos);
}

}  // namespace holdfast::sim::redis
