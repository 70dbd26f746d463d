// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core.Tests;

public sealed class UnhandledExceptionTests
{
    [Theory]
    [InlineData("synchronous")]
    [InlineData("before the first await")]
    [InlineData("after an await")]
    [InlineData("observed")]
    [InlineData("cancelled")]
    public async Task Work_Throws_IsReported_AndTheMailboxContinues(string way)
    {
        var factory = new ThreadPoolMailboxFactory();
        var reported = new TaskCompletionSource<MailboxExceptionEventArgs>(TaskCreationOptions.RunContinuationsAsynchronously);
        factory.UnhandledException += (_, e) => reported.SetResult(e);
        Mailbox mailbox = factory.Create("part");
        Exception error = way == "cancelled" ? new OperationCanceledException() : new FormatException();

        if (way == "synchronous")
        {
            mailbox.Post(new Action(() => throw error));
        }
        else if (way == "observed")
        {
            mailbox.Observe(Task.FromException(error));
        }
        else
        {
            mailbox.Post(() => ThrowAsync(error, yields: way != "before the first await"));
        }

        MailboxExceptionEventArgs e = await reported.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.Equal("part", e.MailboxName);
        Assert.Same(error, e.Exception);
        Assert.True(await mailbox.InvokeAsync(static () => true));
    }

    private static async Task ThrowAsync(Exception error, bool yields)
    {
        if (yields)
        {
            await Task.Yield();
        }

        throw error;
    }
}
