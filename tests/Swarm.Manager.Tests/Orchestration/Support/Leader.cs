// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>A new leader that starts from stored state alone, with the standard controllers and no agents.</summary>
internal sealed class Leader : IAsyncDisposable
{
    private readonly ManualMailbox _mailbox;
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;

    /// <summary>Starts the leader and runs its controllers until they are idle.</summary>
    /// <param name="state">The state after the last log entry.</param>
    public Leader(StoreView state, DateTimeOffset now)
    {
        _mailbox = new ManualMailbox(new FakeTimeProvider(now));
        _log = new LocalProposer(_mailbox, state.Index);
        _writer = new StoreWriter(
            new StoreWriterOptions { DetectMutation = true, VerifyEntries = true },
            _log,
            OrchestrationControllers.Default(),
            _mailbox,
            seed: 7,
            start: state
        );
        _writer.Start();
        _mailbox.Pump();
        Assert.True(_writer.IsLeading && _writer.Counters.IsIdle);
    }

    public StoreView State => _writer.Committed;

    /// <summary>The number of errors logged.</summary>
    public long Errors => _writer.Counters.Errors;

    public void Do(Action<IStoreTransaction> command)
    {
        Task done = _writer.SubmitAsync("test", command, CancellationToken.None);
        _mailbox.Pump();
        Assert.True(done.IsCompletedSuccessfully, done.Exception?.ToString());
    }

    public ValueTask DisposeAsync()
    {
        ValueTask done = _writer.DisposeAsync();
        _mailbox.Pump();
        _log.Dispose();
        return done;
    }
}
