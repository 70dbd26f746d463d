// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Moves a thread into the network of a task, so that programs that it starts run there.</summary>
internal static class ThreadNetwork
{
    private const string ResolvConf = "/etc/resolv.conf";
    private const string Namespaces = "/run/netns";

    // With these sockets, the C library asks a service of the machine instead of the servers in resolv.conf (nss-resolve(8), nscd(8)). This
    // service does not know the names of the task's networks.
    private static readonly string[] s_resolvers = ["/run/systemd/resolve/io.systemd.Resolve", "/run/nscd/socket"];

    /// <summary>
    /// Enters the network namespace of a task. The thread also gets its own list of mounts, in which the task's file replaces
    /// <c>/etc/resolv.conf</c>, and hides other services that resolve names. Later mounts of the machine still appear in this list. The
    /// thread must end afterwards.
    /// </summary>
    /// <exception cref="IOException">The kernel rejected a step. The message contains the reason.</exception>
    public static void Enter(TaskNamespace network)
    {
        using SafeFileHandle ns = LibC.TryOpen(network.Path, Linux.O_RDONLY);
        Check(!ns.IsInvalid && LibC.setns(ns, Linux.CLONE_NEWNET) == 0, $"cannot enter the network namespace {network.Path}");
        Check(
            LibC.unshare(Linux.CLONE_NEWNS) == 0 && LibC.mount("", "/", "none", Linux.MS_SLAVE | Linux.MS_REC, 0) == 0,
            "cannot create the list of mounts for the task"
        );

        // The namespace of each task is a mount in this folder. Without this call, each task would get the mounts of all other tasks. With
        // 1,000 tasks, these would be a million mounts. An error means that the folder has no mounts.
        _ = LibC.umount2(Namespaces, LibC.MNT_DETACH);
        Check(
            LibC.mount(network.ResolvConf, ResolvConf, "none", Linux.MS_BIND, 0) == 0,
            $"cannot replace {ResolvConf} for the task. Check that this file exists on the machine"
        );
        foreach (string socket in s_resolvers.Where(File.Exists))
        {
            // Nothing listens on a regular file, so the connection fails, and the C library uses resolv.conf.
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
