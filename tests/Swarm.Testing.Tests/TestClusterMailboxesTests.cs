// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing.Tests;

/// <summary>Tests the diagnostics that describe which work is keeping a cluster busy.</summary>
public sealed class TestClusterMailboxesTests
{
    private readonly TestClusterMailboxes _mailboxes = new(TimeProvider.System);

    [Fact]
    public async Task DescribeWork_MailboxIsBlocked_NamesItFirst()
    {
        using var released = new ManualResetEventSlim();
        Mailbox blocked = _mailboxes.Create("blocked");
        blocked.Post(released.Wait);
        blocked.Post(static () => { });

        // A mailbox runs its work items sequentially, so the first has finished by the time the second runs.
        Mailbox busy = _mailboxes.Create("busy");
        busy.Post(static () => { });
        string work = await busy.InvokeAsync(_mailboxes.DescribeWork);
        released.Set();
        await _mailboxes.WaitForIdleAsync();

        Assert.Equal("blocked (2 unfinished, 0 finished), busy (1 unfinished, 1 finished)", work);
        Assert.Empty(_mailboxes.DescribeWork());
    }
}
