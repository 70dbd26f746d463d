// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Net.Client;
using Swarm.Api;

namespace Agents;

/// <summary>A manager in its own process, with its state in a temporary directory.</summary>
internal sealed class ManagerProcess : IDisposable
{
    private readonly string _folder;
    private readonly Process _guard;

    public ManagerProcess(ScaleOptions options, string name, string[] joinArguments)
    {
        using (var free = new TcpListener(IPAddress.Loopback, 0))
        {
            free.Start();
            Address = free.LocalEndpoint.ToString()!;
        }

        string disk = Environment.GetEnvironmentVariable("SWARM_BENCH_DIR") ?? Path.GetTempPath();
        _folder = Directory.CreateDirectory(Path.Combine(disk, $"agents-{Environment.ProcessId}-{name}")).FullName;
        string socket = Path.Combine(_folder, "control");
        Process = Process.Start(
            "sh",
            [
                "-c",
                """exec "$@" </dev/null >"$0/log" 2>&1""",
                _folder,
                Path.GetFullPath(options.Program),
                "--state-dir",
                Path.Combine(_folder, "state"),
                "--hostname",
                name,
                "--listen-remote-api",
                Address,
                "--listen-control-api",
                socket,
                "--log-level",
                "warn",
                .. joinArguments,
                .. options.IsSwarmKit ? Array.Empty<string>() : ["--executor", "process", "--networks", "off"],
            ]
        );

        // The input of the guard ends with this program, even after kill -9.
        string script =
            $"""trap '' INT TERM HUP; read -r line; kill -9 {Process.Id} 2>/dev/null; rm -rf "$0" 2>/dev/null || (sleep 1; rm -rf "$0")""";
        _guard = Process.Start(new ProcessStartInfo("sh", ["-c", script, _folder]) { RedirectStandardInput = true })!;
        Channel = LoadChannels.Open(new UnixDomainSocketEndPoint(socket));
        Control = new Control.ControlClient(Channel);
    }

    public string Address { get; }

    public Process Process { get; }

    public GrpcChannel Channel { get; }

    public Control.ControlClient Control { get; }

    public void ThrowIfEnded()
    {
        if (Process.HasExited)
        {
            string log = string.Join('\n', File.ReadLines(Path.Combine(_folder, "log")).TakeLast(20));
            throw new ScaleException($"the manager at {Address} ended with code {Process.ExitCode}. The end of its log:\n{log}");
        }
    }

    /// <summary>Kills the manager and deletes its state.</summary>
    public void Dispose()
    {
        _guard.StandardInput.Close();
        _guard.WaitForExit();
        _guard.Dispose();
        Channel.Dispose();
        Process.Dispose();
    }
}
