// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text;

namespace Swarm.EndToEnd.Testing;

/// <summary>Runs the samples as processes.</summary>
public static class Tool
{
    public static string Root => TestMachine.Repository;

    public static string Path(string name) => TestMachine.BuiltProgram(name);

    public static string Replica => Path("WebReplica");

    /// <summary>Fails early, with build instructions, if a program that a script will launch has not been built.</summary>
    public static void RequireBuilt(string name) => _ = Path(name);

    /// <summary>Runs a sample and waits for it to exit.</summary>
    public static Task<ToolResult> RunAsync(string name, IReadOnlyDictionary<string, string>? env, params string[] args) =>
        RunProgramAsync(Path(name), env, args);

    /// <summary>Runs a program, timing out after <see cref="TestLimits.Hang"/>.</summary>
    public static Task<ToolResult> RunProgramAsync(string program, IReadOnlyDictionary<string, string>? env, params string[] args) =>
        RunProgramAsync(TestLimits.Hang, program, env, args);

    /// <summary>Runs a slow program, such as a build, timing out after <see cref="TestLimits.LongRun"/>.</summary>
    public static Task<ToolResult> RunLongProgramAsync(string program, IReadOnlyDictionary<string, string>? env, params string[] args) =>
        RunProgramAsync(TestLimits.LongRun, program, env, args);

    private static async Task<ToolResult> RunProgramAsync(
        TimeSpan timeout,
        string program,
        IReadOnlyDictionary<string, string>? env,
        string[] args
    )
    {
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
            UseShellExecute = false,
        };
        foreach (string arg in args)
        {
            start.ArgumentList.Add(arg);
        }

        foreach ((string key, string value) in env ?? new Dictionary<string, string>())
        {
            start.Environment[key] = value;
        }

        using Process process = Process.Start(start)!;
        process.StandardInput.Close();
        using var limit = new CancellationTokenSource(timeout);
        Task<string> stdout = process.StandardOutput.ReadToEndAsync(limit.Token);
        Task<string> stderr = process.StandardError.ReadToEndAsync(limit.Token);
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{program} {string.Join(' ', args)} did not exit within {timeout.TotalSeconds:0} s.");
        }

        return new ToolResult(process.ExitCode, await stdout, await stderr);
    }
}
