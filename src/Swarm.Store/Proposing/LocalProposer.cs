// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Store;

/// <summary>
/// A log in memory for a single manager, without replication. The log is lost when the process ends. Also useful for tests.
/// </summary>
/// <remarks>This manager always leads. Proposed entries commit immediately, through the mailbox.</remarks>
public sealed class LocalProposer : IProposer, IDisposable
{
    private readonly Mailbox _mailbox;
    private readonly TimeSpan _delayAfterStepDown;
    private ILogListener? _listener;
    private ITimer? _timer;
    private ulong _term;
    private ulong _lastIndex;
    private bool _leads;
    private bool _disposed;

    /// <summary>Creates a log.</summary>
    /// <param name="mailbox">The mailbox that reports the commits. You can use the writer's mailbox.</param>
    /// <param name="lastIndex">The index of the last entry in the writer's initial state. Default 0, for the empty state.</param>
    /// <param name="delayAfterStepDown">The time from <see cref="StepDown"/> to the next leadership term. Default 1 s.</param>
    public LocalProposer(Mailbox mailbox, ulong lastIndex = 0, TimeSpan? delayAfterStepDown = null)
    {
        ArgumentNullException.ThrowIfNull(mailbox);
        _mailbox = mailbox;
        _lastIndex = lastIndex;
        _delayAfterStepDown = delayAfterStepDown ?? TimeSpan.FromSeconds(1);
    }

    /// <inheritdoc/>
    public void Start(ILogListener listener)
    {
        ArgumentNullException.ThrowIfNull(listener);
        _listener = listener;
        _mailbox.Post(StartLeading);
    }

    /// <inheritdoc/>
    public void Propose(StoreProposal proposal)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        _mailbox.Post(() => Commit(proposal));
    }

    /// <inheritdoc/>
    public void StepDown(ulong term, string reason) => _mailbox.Post(() => StopLeading(term));

    /// <summary>Stops the log. It then reports no events.</summary>
    public void Dispose() =>
        _mailbox.Post(() =>
        {
            _disposed = true;
            _timer?.Dispose();
        });

    private void StartLeading()
    {
        if (!_disposed)
        {
            _leads = true;
            _term++;
            _listener!.StartedLeading(_term, _lastIndex);
        }
    }

    private void Commit(StoreProposal proposal)
    {
        if (_disposed || !_leads || proposal.Term != _term)
        {
            return;
        }

        if (proposal.Index != _lastIndex + 1)
        {
            StopLeading(_term);
            return;
        }

        _lastIndex++;
        _listener!.EntryCommitted(proposal.Index, proposal.Term, proposal.Request);
    }

    private void StopLeading(ulong term)
    {
        if (_disposed || !_leads || term != _term)
        {
            return;
        }

        _leads = false;
        _listener!.StoppedLeading(term);
        _timer?.Dispose();
        _timer = _mailbox.Time.CreateTimer(
            static state => ((LocalProposer)state!).PostStartLeading(),
            this,
            _delayAfterStepDown,
            Timeout.InfiniteTimeSpan
        );
    }

    private void PostStartLeading() => _mailbox.Post(StartLeading);
}
