// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace Swarm.DockerClients.Tests.Replay;

/// <summary>A running client. Its output can be read while it runs, and a test can press Ctrl-C.</summary>
internal sealed partial class ClientProcess : IDisposable
{
    private const int Interrupt = 2;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _error = new();
    private readonly Task _ended;

    private ClientProcess(Process process)
    {
        _process = process;
        _ended = Task.WhenAll(
            CopyAsync(process.StandardOutput, _output),
            CopyAsync(process.StandardError, _error),
            process.WaitForExitAsync()
        );
    }

    /// <summary>Gets the standard output so far.</summary>
    public string Output => Read(_output);

    /// <summary>Gets the standard error so far.</summary>
    public string Error => Read(_error);

    /// <summary>Gets the exit code, once the client has exited.</summary>
    public int ExitCode => _process.ExitCode;

    public static ClientProcess Start(string[] command, string input, string directory, IReadOnlyDictionary<string, string> environment)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = directory,
        };
        foreach ((string name, string value) in environment)
        {
            start.Environment[name] = value;
        }

        Process process = Process.Start(start)!;
        var client = new ClientProcess(process);
        try
        {
            process.StandardInput.Write(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The client exited without reading its input.
        }

        return client;
    }

    /// <summary>Waits until the client exits or a condition is true.</summary>
    /// <returns>False if neither happened within the timeout.</returns>
    public async Task<bool> WaitAsync(TimeSpan limit, Func<bool> condition)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(Interval);
        while (!_ended.IsCompleted && !condition())
        {
            if (watch.Elapsed > limit)
            {
                return false;
            }

            await Task.WhenAny(_ended, timer.WaitForNextTickAsync().AsTask());
        }

        return true;
    }

    /// <summary>Presses Ctrl-C if the client is still running, and waits for it to exit.</summary>
    /// <returns>False if the client had already exited.</returns>
    public async Task<bool> EndAsync()
    {
        bool runs = !_ended.IsCompleted;
        if (runs)
        {
            _ = Kill(_process.Id, Interrupt);
            if (!await WaitAsync(TestLimits.Hang, static () => false))
            {
                _process.Kill(entireProcessTree: true);
            }
        }

        await _ended;
        return runs;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
        }

        _process.Dispose();
    }

    private static async Task CopyAsync(StreamReader source, StringBuilder text)
    {
        char[] buffer = new char[4096];
        int count;
        while ((count = await source.ReadAsync(buffer)) > 0)
        {
            lock (text)
            {
                text.Append(buffer, 0, count);
            }
        }
    }

    private static string Read(StringBuilder text)
    {
        lock (text)
        {
            return text.ToString();
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int pid, int signal);
}
