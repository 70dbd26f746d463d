// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace Load.Scale;

/// <summary>A server in its own process, with its state and its log in a temporary directory.</summary>
internal sealed class ServerProcess : IDisposable
{
    private readonly string _program;
    private readonly string _folder;
    private readonly string[] _arguments;
    private Process _guard;

    public ServerProcess(string program, string folder, string[] arguments)
    {
        _program = program;
        _folder = folder;
        _arguments = arguments;
        Start();
    }

    public Process Process { get; private set; }

    public static string CreateFolder(string name) =>
        Directory.CreateDirectory(Path.Combine(BenchmarkDisk.Root, $"scale-{Environment.ProcessId}-{name}")).FullName;

    /// <summary>Waits until the log contains the given number of lines with the given prefix.</summary>
    public async Task WaitForLinesAsync(string start, int count)
    {
        string log = Path.Combine(_folder, "log");
        var time = Stopwatch.StartNew();
        while (!File.Exists(log) || File.ReadLines(log).Count(line => line.StartsWith(start, StringComparison.Ordinal)) < count)
        {
            ThrowIfEnded();
            if (time.Elapsed > TimeSpan.FromMinutes(2))
            {
                throw new ScaleException($"{_program} has not printed '{start}' within two minutes.");
            }

            await Task.Delay(10);
        }
    }

    public void ThrowIfEnded()
    {
        if (Process.HasExited)
        {
            string log = string.Join('\n', File.ReadLines(Path.Combine(_folder, "log")).TakeLast(20));
            throw new ScaleException($"{_program} ended with code {Process.ExitCode}. The end of its log:\n{log}");
        }
    }

    /// <summary>Kills the server and starts it again with the same state.</summary>
    public void Restart()
    {
        foreach (Process process in (Process[])[_guard, Process])
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        Start();
    }

    /// <summary>Sends a signal, such as STOP or CONT.</summary>
    public void Signal(string name)
    {
        using var kill = Process.Start("sh", ["-c", $"kill -{name} {Process.Id}"]);
        kill.WaitForExit();
    }

    /// <summary>Kills the server and deletes its state.</summary>
    public void Dispose()
    {
        _guard.StandardInput.Close();
        _guard.WaitForExit();
        _guard.Dispose();
        Process.WaitForExit();
        Process.Dispose();
    }

    [MemberNotNull(nameof(Process), nameof(_guard))]
    private void Start()
    {
        Process = Process.Start(
            "sh",
            ["-c", """exec "$@" </dev/null >"$0/log" 2>&1""", _folder, Path.GetFullPath(_program), .. _arguments]
        );

        // The guard's standard input closes when this process exits, even after kill -9.
        string script =
            $"""trap '' INT TERM HUP; read -r line; kill -9 {Process.Id} 2>/dev/null; rm -rf "$0" 2>/dev/null || (sleep 1; rm -rf "$0")""";
        _guard = Process.Start(new ProcessStartInfo("sh", ["-c", script, _folder]) { RedirectStandardInput = true })!;
    }
}
