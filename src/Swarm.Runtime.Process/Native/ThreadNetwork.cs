// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Moves a thread into a task's network namespace, so that the processes it starts inherit that namespace.</summary>
internal static class ThreadNetwork
{
    private const string ResolvConf = "/etc/resolv.conf";
    private const string Namespaces = "/run/netns";

    // If these sockets exist, libc queries a local daemon instead of the servers in resolv.conf (nss-resolve(8), nscd(8)). That daemon
    // cannot resolve names on the task's networks.
    private static readonly string[] s_resolvers = ["/run/systemd/resolve/io.systemd.Resolve", "/run/nscd/socket"];

    /// <summary>
    /// Enters a task's network namespace. The thread also gets a new mount namespace, in which the task's file replaces
    /// <c>/etc/resolv.conf</c> and other resolvers are hidden. Later host mounts still propagate into it. The thread must exit afterward.
    /// </summary>
    /// <exception cref="IOException">A system call failed.</exception>
    public static void Enter(TaskNamespace network)
    {
        using SafeFileHandle ns = LibC.TryOpen(network.Path, Linux.O_RDONLY);
        Check(!ns.IsInvalid && LibC.setns(ns, Linux.CLONE_NEWNET) == 0, $"cannot enter the network namespace {network.Path}");
        Check(
            LibC.unshare(Linux.CLONE_NEWNS) == 0 && LibC.mount("", "/", "none", Linux.MS_SLAVE | Linux.MS_REC, 0) == 0,
            "cannot create a mount namespace for the task"
        );

        // Each task's namespace is a mount in this directory. Detach them, or every task would inherit them all: a million mounts for 1,000
        // tasks. An error only means that nothing is mounted there.
        _ = LibC.umount2(Namespaces, LibC.MNT_DETACH);
        Check(
            LibC.mount(network.ResolvConf, ResolvConf, "none", Linux.MS_BIND, 0) == 0,
            $"cannot replace {ResolvConf} for the task. Check that this file exists on the machine"
        );
        foreach (string socket in s_resolvers.Where(File.Exists))
        {
            // Connecting to a regular file fails, which makes libc fall back to resolv.conf.
            Check(LibC.mount(network.ResolvConf, socket, "none", Linux.MS_BIND, 0) == 0, $"cannot hide {socket} from the task");
        }
    }

    private static void Check(bool succeeded, string problem)
    {
        if (!succeeded)
        {
            throw LibC.Failure(problem);
        }
    }
}
