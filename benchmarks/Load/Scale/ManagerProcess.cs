// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Net.Client;
using Swarm.Api;

namespace Load.Scale;

/// <summary>A manager in its own process, and a connection to its control API.</summary>
internal sealed class ManagerProcess : IDisposable
{
    private readonly ServerProcess _server;
    private readonly string _state;
    private readonly string _name;
    private CpuLimit? _limit;

    public ManagerProcess(ScaleOptions options, string name, string[] joinArguments)
    {
        string folder = ServerProcess.CreateFolder($"{options.Name}-{name}");
        string socket = Path.Combine(folder, "control");
        _name = name;
        _state = Path.Combine(folder, "state");
        _server = new ServerProcess(
            options.Program,
            folder,
            [
                "--state-dir",
                _state,
                "--hostname",
                name,
                "--listen-remote-api",
                Address,
                "--listen-control-api",
                socket,
                "--log-level",
                "warn",
                .. joinArguments,
                .. options.Kind == ProgramKind.Swarm ? ["--executor", "process", "--networks", "off"] : Array.Empty<string>(),
            ]
        );
        Channel = LoadChannels.Open(new UnixDomainSocketEndPoint(socket));
        Control = new Control.ControlClient(Channel);
    }

    public string Address { get; } = Loopback.FindAddress();

    public Process Process => _server.Process;

    public GrpcChannel Channel { get; }

    public Control.ControlClient Control { get; }

    /// <summary>Loads a client certificate that this manager accepts.</summary>
    public X509Certificate2 LoadCertificate() =>
        X509Certificate2.CreateFromPemFile($"{_state}/certificates/swarm-node.crt", $"{_state}/certificates/swarm-node.key");

    public void ThrowIfEnded() => _server.ThrowIfEnded();

    public void LimitCpu(double cores)
    {
        _limit = new CpuLimit(_name, cores);
        _limit.Add(Process);
    }

    /// <inheritdoc cref="ServerProcess.Signal"/>
    public void Signal(string name) => _server.Signal(name);

    /// <summary>Kills the manager and starts it again with the same state and CPU limit.</summary>
    public void Restart()
    {
        _server.Restart();
        _limit?.Add(Process);
    }

    /// <summary>Kills the manager and deletes its state.</summary>
    public void Dispose()
    {
        _server.Dispose();
        _limit?.Dispose();
        Channel.Dispose();
    }
}
