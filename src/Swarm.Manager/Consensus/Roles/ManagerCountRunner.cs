// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs <see cref="ManagerCountMachine"/> on the leader to maintain the desired manager count. This type is thread-safe.</summary>
internal sealed class ManagerCountRunner : IStartable
{
    private readonly ManagerCountMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private readonly ManagerStatusList _statuses;
    private readonly CertificateIssuer _issuer;
    private readonly ILogger _logger;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="wanted">The desired manager count.</param>
    /// <param name="replacementDelay">How long to wait before replacing an unreachable manager.</param>
    /// <param name="nodeId">This manager's node ID.</param>
    /// <param name="writer">The store writer.</param>
    /// <param name="statuses">The managers and their status.</param>
    /// <param name="issuer">Reads the certificates of removed nodes.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="logger">Logs each change and its reason.</param>
    public ManagerCountRunner(
        int wanted,
        TimeSpan replacementDelay,
        string nodeId,
        StoreWriter writer,
        ManagerStatusList statuses,
        CertificateIssuer issuer,
        Mailbox mailbox,
        ILogger logger
    )
    {
        _statuses = statuses;
        _issuer = issuer;
        _logger = logger;
        _machine = new ManagerCountMachine(wanted, nodeId) { ReplacementDelay = replacementDelay };
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, Execute);
    }

    public void Start()
    {
        _runner.Start();
        _statuses.Changed += OnStatusesChanged;
        OnStatusesChanged(null, EventArgs.Empty);
    }

    public ValueTask DisposeAsync()
    {
        _statuses.Changed -= OnStatusesChanged;
        return _runner.DisposeAsync();
    }

    private void OnStatusesChanged(object? sender, EventArgs e) =>
        _runner.Mailbox.Post(() => _runner.Step(now => _machine.OnMembers(_statuses.Members, now)));

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case TooFewManagers few:
                ConsensusLog.TooFewManagers(_logger, few.Count, few.Wanted);
                break;
            case ManagerChange change:
                Write(change);
                break;
        }
    }

    private void Write(ManagerChange change)
    {
        bool isWritten = false;
        _runner.Post(
            "node.managers",
            tx => isWritten = change.TryApply(tx, _issuer, _statuses.Members),
            (error, now) =>
            {
                bool isApplied = isWritten && error is null;
                if (isApplied)
                {
                    Action<ILogger, string, string, string> log = change.Kind switch
                    {
                        ManagerChangeKind.Promote or ManagerChangeKind.CancelDemotion => ConsensusLog.NodePromoted,
                        ManagerChangeKind.HandOver => ConsensusLog.VoteHandedOver,
                        ManagerChangeKind.Remove => ConsensusLog.FormerNodeRemoved,
                        _ => ConsensusLog.NodeDemoted,
                    };
                    log(_logger, change.Node.Id, change.Node.Description?.Hostname ?? "", change.Reason);
                }

                _machine.OnWritten(change, isApplied, now);
            }
        );
    }
}
