// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests how a Raft node's work queues shut down.</summary>
public sealed class MailboxWorkQueueTests
{
    private static readonly TimeSpan DiskTime = TimeSpan.FromSeconds(1);
    private readonly SimulationLoop _loop = new(1);
    private readonly SimulatedHost _host;
    private readonly RaftWorkQueues _workQueues;
    private readonly Mailbox _owner;

    public MailboxWorkQueueTests()
    {
        _host = _loop.AddHost("manager");
        _workQueues = MailboxWorkQueue.CreateAll(_host);
        _owner = _host.Create("owner");
    }

    [Fact]
    public void DisposeAsync_DiskIsBusy_WaitsForPostedWork()
    {
        bool isWritten = false;
        _workQueues.Storage.Post(() => _host.BlockMailbox(DiskTime));
        _workQueues.Storage.Post(() => isWritten = true);

        _loop.Run(_owner, () => _workQueues.DisposeAsync().AsTask(), 2 * DiskTime);

        Assert.True(isWritten);
    }

    [Fact]
    public void Post_QueueIsClosed_DropsTheWork()
    {
        _loop.Run(_owner, () => _workQueues.DisposeAsync().AsTask(), DiskTime);

        _workQueues.Storage.Post(() => throw new InvalidOperationException("the disk is closed"));

        _loop.RunFor(DiskTime);
    }
}
