// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>The content of a supervisor's report file.</summary>
/// <param name="CommandPid">The command's PID, or null if it has not started.</param>
/// <param name="ExitCode">The exit code, or null if the command is still running or the supervisor was killed.</param>
internal readonly record struct SupervisorReport(int? CommandPid, int? ExitCode)
{
    /// <summary>The exit code of a command that received SIGKILL.</summary>
    public const int KilledExitCode = 128 + StopSignal.Kill;

    private const int MaxBytes = 256;

    /// <summary>
    /// Creates an empty, preallocated report file, so that the supervisor can write to it even if the disk fills up. A report left empty
    /// would wrongly indicate that the command never started.
    /// </summary>
    public static SafeFileHandle Create(string path)
    {
        File.Delete(path);
        SafeFileHandle file = LibC.Open(path, Linux.O_RDWR | Linux.O_CREAT, LibC.OwnerOnly);
        try
        {
            // The supervisor overwrites this padding from the start. Readers ignore whatever follows the last newline.
            byte[] blanks = new byte[MaxBytes];
            blanks.AsSpan().Fill((byte)' ');
            RandomAccess.Write(file, blanks, 0);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Reads the report, ignoring incomplete lines. A missing file is treated as empty.</summary>
    public static SupervisorReport Read(string path)
    {
        if (!File.Exists(path))
        {
            return default;
        }

        string text = Encoding.ASCII.GetString(LibC.ReadStart(path, MaxBytes));
        int? pid = null;
        int? exit = null;
        foreach (string line in text[..(text.LastIndexOf('\n') + 1)].Split('\n'))
        {
            pid ??= Number(line, "pid ");
            exit ??= Number(line, "exit ");
        }

        return new SupervisorReport(pid, exit);
    }

    private static int? Number(string line, string prefix) =>
        line.StartsWith(prefix, StringComparison.Ordinal)
        && int.TryParse(line.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : null;
}
