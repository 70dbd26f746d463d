// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Puts the terminal in raw mode, which forwards every keystroke immediately (including Ctrl-C) and leaves echoing to the remote terminal.
/// Disposing restores the previous mode.
/// </summary>
internal sealed partial class RawMode : IDisposable
{
    private const int Input = 0;
    private const int Now = 0;

    // The size of struct termios varies by platform, up to 72 bytes.
    private const int SettingsBytes = 256;

    // Windows standard handle IDs and console mode flags.
    private const int ConsoleInput = -10;
    private const int ConsoleOutput = -11;
    private const uint ProcessedLinesAndEcho = 1 | 2 | 4;
    private const uint TerminalInput = 0x200;
    private const uint TerminalOutput = 1 | 4 | 8;

    private readonly Action _restore;

    private RawMode(Action restore) => _restore = restore;

    /// <summary>Switches standard input to raw mode.</summary>
    /// <returns>An object that restores the previous mode when disposed, or null if standard input is not a terminal.</returns>
    public static RawMode? Enter() => OperatingSystem.IsWindows() ? EnterOnWindows() : EnterOnUnix();

    /// <inheritdoc/>
    public void Dispose() => _restore();

    [UnsupportedOSPlatform("windows")]
    private static RawMode? EnterOnUnix()
    {
        byte[] previous = new byte[SettingsBytes];
        if (GetSettings(Input, ref previous[0]) != 0)
        {
            return null;
        }

        byte[] raw = [.. previous];
        MakeRaw(ref raw[0]);
        _ = SetSettings(Input, Now, ref raw[0]);
        return new RawMode(() => _ = SetSettings(Input, Now, ref previous[0]));
    }

    [SupportedOSPlatform("windows")]
    private static RawMode? EnterOnWindows()
    {
        nint input = GetStdHandle(ConsoleInput);
        nint output = GetStdHandle(ConsoleOutput);
        if (GetConsoleMode(input, out uint inputMode) == 0)
        {
            return null;
        }

        // If output is redirected, the calls on its handle fail harmlessly.
        _ = GetConsoleMode(output, out uint outputMode);
        Encoding inputEncoding = Console.InputEncoding;
        Encoding outputEncoding = Console.OutputEncoding;
        Console.InputEncoding = new UTF8Encoding();
        Console.OutputEncoding = new UTF8Encoding();
        _ = SetConsoleMode(input, (inputMode & ~ProcessedLinesAndEcho) | TerminalInput);
        _ = SetConsoleMode(output, outputMode | TerminalOutput);
        return new RawMode(() =>
        {
            _ = SetConsoleMode(input, inputMode);
            _ = SetConsoleMode(output, outputMode);
            Console.InputEncoding = inputEncoding;
            Console.OutputEncoding = outputEncoding;
        });
    }

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int kind);

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32")]
    private static partial int GetConsoleMode(nint console, out uint mode);

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32")]
    private static partial int SetConsoleMode(nint console, uint mode);

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    private static partial int GetSettings(int file, ref byte settings);

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int SetSettings(int file, int when, ref byte settings);

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "cfmakeraw")]
    private static partial void MakeRaw(ref byte settings);
}
