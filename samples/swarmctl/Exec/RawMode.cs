// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The mode in which a terminal passes on each key immediately, also Ctrl-C, and shows nothing itself. The terminal of the program in the
/// task does this instead. Disposing restores the previous mode.
/// </summary>
internal sealed partial class RawMode : IDisposable
{
    private const int Input = 0;
    private const int Now = 0;

    // The size of the structure depends on the system. It is at most 72 bytes.
    private const int SettingsBytes = 256;

    private readonly byte[] _previous;

    private RawMode(byte[] previous) => _previous = previous;

    /// <summary>Changes the mode of the terminal that is the standard input.</summary>
    /// <returns>The object that restores the previous mode. Null if the standard input is not a terminal.</returns>
    public static RawMode? Enter()
    {
        byte[] previous = new byte[SettingsBytes];
        if (OperatingSystem.IsWindows() || GetSettings(Input, ref previous[0]) != 0)
        {
            return null;
        }

        byte[] raw = [.. previous];
        MakeRaw(ref raw[0]);
        _ = SetSettings(Input, Now, ref raw[0]);
        return new RawMode(previous);
    }

    /// <inheritdoc/>
    public void Dispose() => _ = SetSettings(Input, Now, ref _previous[0]);

    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    private static partial int GetSettings(int file, ref byte settings);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int SetSettings(int file, int when, ref byte settings);

    [LibraryImport("libc", EntryPoint = "cfmakeraw")]
    private static partial void MakeRaw(ref byte settings);
}
