// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Store;

/// <summary>An in-memory, unreplicated log for a single manager or for tests. Its contents are lost when the process exits.</summary>
/// <remarks>
/// This manager is always the leader, so you can submit commands as soon as <see cref="StoreWriter.Start"/> returns. Proposals commit when
/// the mailbox processes them.
/// </remarks>
public sealed class LocalProposer : IProposer, IDisposable
{
    private readonly Mailbox _mailbox;
    private readonly TimeSpan _delayAfterStepDown;
    private ILogListener? _listener;
    private ITimer? _timer;
    private ulong _term;
    private ulong _lastIndex;
    private bool _isLeading;
    private bool _disposed;

    /// <summary>Creates a log.</summary>
    /// <param name="mailbox">The mailbox on which commits are reported. This can be the writer's mailbox.</param>
    /// <param name="lastIndex">The index of the last entry in the writer's initial state. The default is 0, for an empty store.</param>
    /// <param name="delayAfterStepDown">
    /// The delay between <see cref="StepDown"/> and the next leadership term. The default is 1 second.
    /// </param>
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

        // Report the first term before returning, so that it reaches the writer ahead of any command submitted next.
        StartLeading();
    }

    /// <inheritdoc/>
    public void Propose(StoreProposal proposal)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        _mailbox.Post(() => Commit(proposal));
    }

    /// <inheritdoc/>
    public void StepDown(ulong term, string reason) => _mailbox.Post(() => StopLeading(term));

    /// <summary>Stops the log from reporting further events.</summary>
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
            _isLeading = true;
            _term++;
            _listener!.StartedLeading(_term, _lastIndex);
        }
    }

    private void Commit(StoreProposal proposal)
    {
        if (_disposed || !_isLeading || proposal.Term != _term)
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
        if (_disposed || !_isLeading || term != _term)
        {
            return;
        }

        _isLeading = false;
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
