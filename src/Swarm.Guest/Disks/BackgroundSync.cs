// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Syncs a file system in a child process, because that can take longer than the node and the watchdog wait for the guest.</summary>
internal static class BackgroundSync
{
    private const string Action = "write the files to the disk";

    public static IEnumerable<Pause> Run(Descriptor directory)
    {
        (Descriptor read, Descriptor write) = Descriptor.Pipe();
        using Descriptor report = read.NonBlocking();
        int child = Start(directory.Fd, write.Fd);
        write.Dispose();
        if (child < 0)
        {
            // The container has reached its process limit.
            _ = Check(syncfs(directory.Fd), Action);
            yield break;
        }

        byte[] errno = [EINTR];
        while (report.Read(errno) == Descriptor.WouldBlock)
        {
            yield return default;
        }

        Reap(child);
        if (errno[0] != 0)
        {
            throw GuestException.FromErrno(Action, errno[0]);
        }
    }

    // The child must not allocate, nor keep the programs' pipes open.
    private static unsafe int Start(int directory, int report)
    {
        int child = fork();
        if (child == 0)
        {
            for (int fd = 0; fd <= Descriptor.Highest; fd++)
            {
                _ = fd == directory || fd == report ? 0 : close(fd);
            }

            byte errno = (byte)(syncfs(directory) < 0 ? Errno : 0);
            _ = write(report, &errno, 1);
            _exit(0);
        }

        return child;
    }

    // A child that someone has stopped must not block the guest.
    private static unsafe void Reap(int child)
    {
        _ = kill(child, SIGKILL);
        _ = wait4(child, null, 0, null);
    }
}
