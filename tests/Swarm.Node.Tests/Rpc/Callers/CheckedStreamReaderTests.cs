// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

public sealed class CheckedStreamReaderTests
{
    [Fact]
    public void MoveNext_StartedInAMailbox_EndsWithoutIt()
    {
        var source = new Source();
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new StoppedMailbox());
        Task<bool> read = new CheckedStreamReader<int>(source, static () => { }).MoveNext(CancellationToken.None);
        SynchronizationContext.SetSynchronizationContext(null);

        source.Next.SetResult(true);
        SynchronizationContext.SetSynchronizationContext(before);

        Assert.True(read.IsCompletedSuccessfully);
    }

    private sealed class Source : IAsyncStreamReader<int>
    {
        public TaskCompletionSource<bool> Next { get; } = new();

        public int Current => 0;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Next.Task;
    }

    private sealed class StoppedMailbox : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) { }
    }
}
