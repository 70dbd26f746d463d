// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Swarm.Agent.Networking;

namespace Swarmd;

/// <summary>Runs a <see cref="DockerPluginStandby"/> in a background process after the node has stopped.</summary>
[SupportedOSPlatform("linux")]
internal static class StandbyCommand
{
    private const string Name = "standby";
    private const int CloseOnExec = 0x80000;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);
    private static readonly Argument<string> StateDirectory = new("directory");

    public static Command Create()
    {
        var command = new Command(Name, "Reject Docker's calls to a stopped node") { Hidden = true, Arguments = { StateDirectory } };
        command.SetAction((parsed, _) => RunAsync(parsed.GetValue(StateDirectory)!));
        return command;
    }

    /// <summary>Starts the process if it is needed, and waits until it is listening. A failure is only a warning.</summary>
    /// <param name="directory">The absolute path of the node's networking state directory.</param>
    public static async Task StartAsync(string directory)
    {
        // In a container, the process would be killed along with this one. Its stale socket would then delay Docker's next start.
        bool isContainer = Environment.ProcessId == 1 || Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true";
        if (isContainer || !DockerPluginStandby.IsNeeded(new NodeNetworksOptions { StateDirectory = directory }))
        {
            return;
        }

        // Redirect every stream, so that whoever reads this process's output sees it end.
        string program = Environment.ProcessPath!;
        string[] assembly = Path.GetFileName(program) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        var start = new ProcessStartInfo(program, [.. assembly, Name, directory])
        {
            WorkingDirectory = "/",
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        string problem;
        try
        {
            using Process standby = Process.Start(start)!;
            using var limit = new CancellationTokenSource(StartTimeout);
            problem = await standby.StandardOutput.ReadLineAsync(limit.Token) ?? "it exited unexpectedly";
        }
        catch (Win32Exception e)
        {
            problem = e.Message;
        }
        catch (OperationCanceledException)
        {
            problem = $"it did not respond within {StartTimeout.TotalSeconds} s";
        }

        if (problem.Length > 0)
        {
            await Console.Error.WriteLineAsync(
                $"Warning: cannot start 'swarmd {Name}': {problem.TrimEnd('.')}. Docker will stop containers slowly until this node starts."
            );
        }
    }

    // Prints an empty line on success, or the error.
    private static async Task<int> RunAsync(string directory)
    {
        CloseInheritedFiles();

        // Exit cleanly on these signals, because a stale socket makes Docker wait.
        using var stop = new CancellationTokenSource();
        void Stop(PosixSignalContext context)
        {
            context.Cancel = true;
            stop.Cancel();
        }

        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);

        // Keep running if the node's terminal closes.
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, static context => context.Cancel = true);
        try
        {
            await DockerPluginStandby.RunAsync(new NodeNetworksOptions { StateDirectory = directory }, Console.WriteLine, stop.Token);
        }
        catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException)
        {
            Console.WriteLine(e.Message);
            return 1;
        }
        catch (OperationCanceledException)
        {
            // Stopped by a signal.
        }

        Console.WriteLine();
        return 0;
    }

    // The node may have inherited listeners from systemd, or locks and pipes from a script. .NET marks its own files as close-on-exec.
    private static void CloseInheritedFiles()
    {
        foreach (string info in Directory.GetFiles("/proc/self/fdinfo"))
        {
            int descriptor = int.Parse(Path.GetFileName(info), CultureInfo.InvariantCulture);
            try
            {
                string flags = File.ReadLines(info).First(static line => line.StartsWith("flags:", StringComparison.Ordinal));
                if (descriptor > 2 && (Convert.ToInt32(flags["flags:".Length..].Trim(), 8) & CloseOnExec) == 0)
                {
                    new SafeFileHandle(descriptor, ownsHandle: true).Dispose();
                }
            }
            catch (IOException)
            {
                // The descriptor was closed after it was listed.
            }
        }
    }
}
