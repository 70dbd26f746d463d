#!/usr/bin/env bash
# Runs the network tests that need IPVS under a separate kernel that has it. ./test.sh --smoke and --all use this script.
# usage: eng/checks/kernel-tests.sh [--own-kernel] [--no-build] [ARGUMENT...]
# Arguments are passed to the test program, for example --filter-class '*DrainTests'. Without --filter-trait, all suites run.
# Debian's User-Mode Linux lacks the nftables features that preserve client addresses. --own-kernel uses a kernel that includes them, which
# the first run builds from Debian's linux-source-6.1 into ~/.cache/swarm-kernel-lab.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need user-mode-linux linux.uml kmod modprobe iproute2 ip iptables iptables ipvsadm ipvsadm busybox-static busybox

# Everything else is disabled, including modules and debug information, to keep the build short.
kernel_options="64BIT CC_OPTIMIZE_FOR_SIZE BINFMT_ELF BINFMT_SCRIPT HOSTFS NULL_CHAN STDERR_CONSOLE HIGH_RES_TIMERS NO_HZ_IDLE SYSVIPC
  PROC_FS PROC_SYSCTL PROC_CHILDREN SYSFS TMPFS TMPFS_XATTR DEVTMPFS OVERLAY_FS INOTIFY_USER CGROUPS NAMESPACES UTS_NS IPC_NS PID_NS NET_NS SECCOMP
  NET PACKET UNIX INET IPV6 IP_ADVANCED_ROUTER IP_MULTIPLE_TABLES IPV6_MULTIPLE_TABLES NETDEVICES NET_CORE BRIDGE VETH VXLAN DUMMY
  XFRM_USER XFRM_STATISTICS INET_ESP INET6_ESP CRYPTO CRYPTO_MANAGER_DISABLE_TESTS
  NETFILTER NETFILTER_ADVANCED NETFILTER_INGRESS NETFILTER_EGRESS BRIDGE_NETFILTER NF_CONNTRACK NF_CONNTRACK_MARK NF_CONNTRACK_ZONES NF_CT_NETLINK NF_NAT
  NF_TABLES NF_TABLES_INET NF_TABLES_NETDEV NFT_CT NFT_NAT NFT_MASQ NFT_NUMGEN NFT_REJECT NFT_XFRM NFT_FWD_NETDEV NFT_FIB_IPV4 NFT_FIB_IPV6 NFT_LIMIT
  NFT_LOG NETFILTER_NETLINK_LOG NETFILTER_XT_MATCH_STATISTIC NETFILTER_XT_MATCH_OWNER NETFILTER_XT_MATCH_IPRANGE IP_NF_MATCH_RPFILTER IP6_NF_MATCH_RPFILTER
  NETFILTER_XTABLES NETFILTER_XT_MARK NETFILTER_XT_CONNMARK NETFILTER_XT_NAT NETFILTER_XT_TARGET_MASQUERADE NETFILTER_XT_MATCH_ADDRTYPE
  NETFILTER_XT_TARGET_NFLOG NETFILTER_XT_MATCH_LIMIT
  NETFILTER_XT_MATCH_COMMENT NETFILTER_XT_MATCH_CONNTRACK NETFILTER_XT_MATCH_IPVS NETFILTER_XT_MATCH_POLICY NETFILTER_XT_MATCH_U32
  IP_NF_IPTABLES IP_NF_FILTER IP_NF_NAT IP_NF_MANGLE IP_NF_RAW IP_NF_TARGET_REJECT
  IP6_NF_IPTABLES IP6_NF_FILTER IP6_NF_NAT IP6_NF_MANGLE IP6_NF_RAW IP6_NF_TARGET_REJECT
  IP_VS IP_VS_IPV6 IP_VS_NFCT IP_VS_PROTO_TCP IP_VS_PROTO_UDP IP_VS_RR IP_VS_WRR IP_VS_LC IP_VS_WLC IP_VS_SH"

# build_kernel FOLDER: builds User-Mode Linux as FOLDER/linux. FOLDER is also its module tree.
build_kernel() (
  NEED_OPTIONS=--no-install-recommends need gcc gcc make make flex flex bison bison bc bc xz-utils xz
  echo "Building a kernel in $1"
  mkdir -p "$1/build" && cd "$1/build"
  if [ ! -e unpacked ]; then
    apt-get download -qq -o APT::Sandbox::User=root linux-source-6.1
    dpkg-deb --fsys-tarfile linux-source-6.1_*.deb | tar -xO ./usr/src/linux-source-6.1.tar.xz |
      tar -xJ --strip-components=1 --exclude='*/drivers/gpu/drm/*/*.[ch]' --exclude='*/Documentation/*.rst' --exclude='*.dts*'
    touch unpacked
  fi
  # shellcheck disable=SC2086
  printf 'CONFIG_%s=y\n' $kernel_options >options
  make -s ARCH=um KCONFIG_ALLCONFIG=options allnoconfig
  make -s ARCH=um -j"${KERNEL_LAB_JOBS:-$(nproc)}" linux modules.builtin
  cp modules.builtin .. && touch ../modules.dep && cp linux ../linux.new && mv ../linux.new ../linux
  cd .. && rm -rf build
)

if [ "${1:-}" = --own-kernel ]; then
  shift
  KERNEL_LAB_MODULES=${XDG_CACHE_HOME:-$HOME/.cache}/swarm-kernel-lab/$(cksum <<<"$kernel_options" | cut -d ' ' -f 1)
  export KERNEL_LAB_MODULES KERNEL_LAB_LINUX=$KERNEL_LAB_MODULES/linux
  need nftables nft
  [ -x "$KERNEL_LAB_LINUX" ] || build_kernel "$KERNEL_LAB_MODULES"
fi
tests=artifacts/bin/Swarm.Kernel.Tests/release/Swarm.Kernel.Tests
if [ "${1:-}" = --no-build ]; then shift; else build_with_dotnet tests/Swarm.Kernel.Tests; fi
[[ " $* " == *" --filter-trait "* ]] || set -- --filter-trait 'Level=*' "$@"
# One test redirects DNS queries with nftables, which this kernel lacks. Swarm.Networking.Tests runs it on the host kernel.
exec eng/labs/kernel-lab.sh -m 2G -t 7200 -- "$tests" --filter-not-method '*.TaskWithADnsServerOfAnotherProgram_FindsTheNamesOfBoth' "$@"
