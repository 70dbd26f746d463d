// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Keeps the number of managers while this manager is the leader. <see cref="ManagerKeeperCore"/> decides. Thread-safe.</summary>
internal sealed class ManagerKeeper : IStartable
{
    private readonly ManagerKeeperCore _core;
    private readonly Reactor _reactor;
    private readonly ManagerStatusList _statuses;
    private readonly CertificateIssuer _issuer;
    private readonly ILogger _logger;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="wanted">The number of managers.</param>
    /// <param name="replacementDelay">The time before a manager that is not reachable is replaced.</param>
    /// <param name="nodeId">The node of this manager.</param>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="statuses">The managers and their status.</param>
    /// <param name="issuer">Reads the certificates of removed nodes.</param>
    /// <param name="mailbox">Runs the work.</param>
    /// <param name="logger">Receives each change with its reason.</param>
    public ManagerKeeper(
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
        _core = new ManagerKeeperCore(wanted, nodeId) { ReplacementDelay = replacementDelay };
        _reactor = new Reactor(writer, mailbox, _core, logger, Execute);
    }

    public void Start()
    {
        _reactor.Start();
        _statuses.Changed += OnStatusesChanged;
        OnStatusesChanged(null, EventArgs.Empty);
    }

    public ValueTask DisposeAsync()
    {
        _statuses.Changed -= OnStatusesChanged;
        return _reactor.DisposeAsync();
    }

    private void OnStatusesChanged(object? sender, EventArgs e) =>
        _reactor.Mailbox.Post(() => _reactor.Step(now => _core.OnMembers(_statuses.Members, now)));

    private void Execute(ReactorOutput output)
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
        _reactor.Post(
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
                        ManagerChangeKind.Remove => ConsensusLog.FormerNodeRemoved,
                        _ => ConsensusLog.NodeDemoted,
                    };
                    log(_logger, change.Node.Id, change.Node.Description?.Hostname ?? "", change.Reason);
                }

                _core.OnWritten(change, isApplied, now);
            }
        );
    }
}
