// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Swarm.EndToEnd.Testing;

/// <summary>A child process, typically swarmd, that tests can pause, stop or kill.</summary>
public sealed partial class NodeProcess : IAsyncDisposable
{
    private const int Interrupt = 2;
    private const int Term = 15;
    private const int Continue = 18;
    private const int Stop = 19;
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _lines = new();

    private NodeProcess(Process process) => _process = process;

    public string Output => string.Join('\n', _lines);

    public int ExitCode => _process.ExitCode;

    public int Pid => _process.Id;

    /// <summary>Gets whether the process is running.</summary>
    public bool IsRunning => !_process.HasExited;

    public static NodeProcess Start(params string[] args) => StartProgram(Tool.Path("swarmd"), [], args);

    public static NodeProcess StartProgram(string path, IEnumerable<KeyValuePair<string, string>> env, params string[] args) =>
        StartProgram(static start => start(), path, env, args);

    /// <summary>Starts a process from another thread, for example to inherit that thread's network namespace.</summary>
    /// <param name="run">
    /// Invokes the start action on the other thread. Everything else stays on the calling thread, because reading the output can spawn
    /// thread pool threads, which would remain in the namespace.
    /// </param>
    /// <param name="path">The path to the executable.</param>
    /// <param name="env">Additional environment variables.</param>
    /// <param name="args">The arguments.</param>
    public static NodeProcess StartProgram(
        Action<Action> run,
        string path,
        IEnumerable<KeyValuePair<string, string>> env,
        params string[] args
    )
    {
        var start = new ProcessStartInfo(path)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        foreach (string arg in args)
        {
            start.ArgumentList.Add(arg);
        }

        foreach ((string key, string value) in env)
        {
            start.Environment[key] = value;
        }

        var process = new Process { StartInfo = start };
        var node = new NodeProcess(process);
        process.OutputDataReceived += (_, e) => node.CaptureLine(e.Data);
        process.ErrorDataReceived += (_, e) => node.CaptureLine(e.Data);
        run(() => process.Start());
        process.StandardInput.Close();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return node;
    }

    /// <summary>
    /// Waits until the node has a session. Its sockets listen much earlier, and on a busy machine a client would give up in between.
    /// </summary>
    public Task WaitForSessionAsync() =>
        Eventually.TrueAsync(() => Output.Contains("session with the manager at ", StringComparison.Ordinal), () => Output);

    /// <summary>Waits for the process to exit and returns its output.</summary>
    public async Task<string> WaitForExitAsync()
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        try
        {
            await _process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"{_process.StartInfo.FileName} did not exit within {TestLimits.HangSeconds} s. Output:\n{Output}");
        }

        return Output;
    }

    /// <summary>Sends SIGKILL, which terminates the node but leaves its tasks running.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await WaitForExitAsync();
    }

    /// <summary>Sends SIGSTOP, which suspends the process but leaves its connections open.</summary>
    public void Pause() => _ = Kill(_process.Id, Stop);

    /// <summary>Sends SIGCONT to resume the process.</summary>
    public void Resume() => _ = Kill(_process.Id, Continue);

    /// <summary>Sends SIGINT (Ctrl+C) and waits for the process to exit.</summary>
    public async Task<int> InterruptAsync()
    {
        _ = Kill(_process.Id, Interrupt);
        await WaitForExitAsync();
        return _process.ExitCode;
    }

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    public async Task<int> StopAsync()
    {
        if (!_process.HasExited)
        {
            _ = Kill(_process.Id, Term);
            Resume(); // A paused process receives the signal only after it continues.
            await WaitForExitAsync();
        }

        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await StopAsync();
        }
        catch (TimeoutException)
        {
            _process.Kill(entireProcessTree: true);
        }

        await File.WriteAllLinesAsync(TestLogFiles.PathOf($"{Path.GetFileName(_process.StartInfo.FileName)}-{Pid}"), _lines);
        _process.Dispose();
    }

    private void CaptureLine(string? line)
    {
        if (line is not null && _lines.Count < 5000)
        {
            _lines.Enqueue(line);
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int pid, int signal);
}
