// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Drives root rotations to completion while this manager is the leader. Thread-safe.</summary>
internal sealed class RootRotationManager : IStartable
{
    private readonly RootRotationMachine _machine;
    private readonly CertificateIssuer _issuer;
    private readonly ManagerStatusList _managers;
    private readonly ILogger _logger;
    private readonly LeaderMachineRunner _runner;
    private string _problem = "";

    /// <summary>Creates the rotation manager. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="options">The certificate service options.</param>
    /// <param name="issuer">Reads certificates and generates join token secrets.</param>
    /// <param name="managers">The status of all managers.</param>
    /// <param name="mailbox">The mailbox to run on.</param>
    /// <param name="logger">The logger.</param>
    public RootRotationManager(
        StoreWriter writer,
        CaOptions options,
        CertificateIssuer issuer,
        ManagerStatusList managers,
        Mailbox mailbox,
        ILogger logger
    )
    {
        _issuer = issuer;
        _managers = managers;
        _logger = logger;
        _machine = new RootRotationMachine(options, issuer);
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, Execute) { AfterStep = LogProblem };
    }

    /// <summary>Starts processing store and manager status changes.</summary>
    public void Start()
    {
        _runner.Start();
        _managers.Changed += OnManagersChanged;
        OnManagersChanged(null, EventArgs.Empty);
    }

    public ValueTask DisposeAsync()
    {
        _managers.Changed -= OnManagersChanged;
        return _runner.DisposeAsync();
    }

    private void OnManagersChanged(object? sender, EventArgs e) =>
        _runner.Mailbox.Post(() =>
            _runner.Step(now =>
                _machine.OnManagers(
                    _managers
                        .Members.Where(static m => m.Reachability != RaftMemberStatus.Types.Reachability.Unreachable)
                        .Select(static m => m.NodeId),
                    now
                )
            )
        );

    private void LogProblem()
    {
        if (_machine.Problem != _problem && _machine.Problem.Length > 0)
        {
            RootsLog.RootUnusable(_logger, _machine.Problem);
        }

        _problem = _machine.Problem;
    }

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case RootRotationOutput.Request request:
                Post("root.request", tx => RootRotationWrites.Request(tx, request.NodeIds));
                break;
            case RootRotationOutput.Finish finish:
                Finish(finish);
                break;
            case RootRotationOutput.Forget:
                Post("root.forget", FormerRoots.Remove);
                break;
        }
    }

    private void Finish(RootRotationOutput.Finish finish)
    {
        // Generate the secrets up front, because the transaction may run twice and must use the same values.
        byte[] worker = _issuer.CreateTokenSecret();
        byte[] manager = _issuer.CreateTokenSecret();
        _runner.Post(
            "root.finish",
            tx => RootRotationWrites.Finish(tx, finish, worker, manager),
            (error, now) =>
            {
                if (error is null)
                {
                    RootsLog.Rotated(_logger, finish.Offline);
                }

                _machine.OnWritten(error is null, now);
            }
        );
    }

    private void Post(string name, Action<IStoreTransaction> write) =>
        _runner.Post(name, write, (error, now) => _machine.OnWritten(error is null, now));
}

/// <summary>
/// Log messages for root rotation and external CAs. Event IDs and names are part of the public contract, so don't change existing events.
/// </summary>
internal static partial class RootsLog
{
    [LoggerMessage(
        EventId = 280,
        Level = LogLevel.Warning,
        Message = "No external CA could sign the certificate for node {Node}. The manager will retry: {Reason}"
    )]
    public static partial void SigningFailed(ILogger logger, string node, string reason);

    [LoggerMessage(
        EventId = 281,
        Level = LogLevel.Information,
        Message = "The cluster now uses the new root certificate, and the join tokens have changed. "
            + "{Offline} nodes were offline and will get new certificates when they reconnect"
    )]
    public static partial void Rotated(ILogger logger, int offline);

    [LoggerMessage(
        EventId = 282,
        Level = LogLevel.Error,
        Message = "The cluster's new root certificate cannot be used. Restart the rotation with 'swarmctl cluster ca default --rotate': {Reason}"
    )]
    public static partial void RootUnusable(ILogger logger, string reason);
}
