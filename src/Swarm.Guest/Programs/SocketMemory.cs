// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Guest;

/// <summary>Enforces the memory limit on TCP and UDP buffers by sampling them, because cgroup v1 doesn't count them.</summary>
/// <param name="limitBytes">The container's memory limit.</param>
internal sealed class SocketMemory(long limitBytes)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly string[] Tables = ["tcp", "tcp6", "udp", "udp6"];

    private TimeSpan _next;

    /// <summary>Gets how often the limit was exceeded, which counts as running out of memory.</summary>
    public static long Kills { get; private set; }

    public void Step()
    {
        if (!EventLoop.IsDue(_next))
        {
            return;
        }

        // The machine's total is cheap to read, unlike the container's own share.
        if (GetMachineBytes() > limitBytes && GetQueuedBytes() > limitBytes)
        {
            Kills++;
            _ = LibC.kill(-1, LibC.SIGKILL);
        }

        _next = EventLoop.Now + Interval;
        EventLoop.OnProgress();
    }

    // The TCP and UDP lines end with "mem PAGES".
    private static long GetMachineBytes()
    {
        long pages = 0;
        foreach (string line in Descriptor.ReadText("/proc/net/sockstat", maxBytes: 512).Split('\n'))
        {
            if (line.Split(' ') is [.., "mem", string count])
            {
                pages += long.Parse(count, CultureInfo.InvariantCulture);
            }
        }

        return pages * Environment.SystemPageSize;
    }

    // A table has a line per socket, which can add up to megabytes, so it is read in pieces.
    private static long GetQueuedBytes()
    {
        long bytes = 0;
        foreach (string table in Tables)
        {
            using Descriptor? file = Descriptor.Open(LibC.AT_FDCWD, LibC.ToNative($"/proc/net/{table}"), 0);
            string unread = "";
            while (file?.Read(Session.Buffer) is > 0 and int count)
            {
                string[] lines = (unread + Encoding.ASCII.GetString(Session.Buffer, 0, count)).Split('\n');
                unread = lines[^1];
                foreach (string line in lines[..^1])
                {
                    bytes += GetQueuedBytes(line);
                }
            }
        }

        return bytes;
    }

    // The fifth field is "SEND:RECEIVE", in hexadecimal. See proc_net(5).
    private static long GetQueuedBytes(string line)
    {
        string[] fields = line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries);
        return fields.Length == 6 && fields[4].Split(':') is [string send, string receive]
            ? Convert.ToInt64(send, 16) + Convert.ToInt64(receive, 16)
            : 0;
    }
}
