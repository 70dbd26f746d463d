// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the commands for versions, service revisions and rebalancing.</summary>
public sealed class VersionCommandTests
{
    [Fact]
    public async Task Service_HistoryDiffRollback()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.CtlAsync("service", "create", "--name", "web", "--image", "web:1");
        await manager.CtlAsync("service", "update", "web", "--image", "web:2");
        await manager.CtlAsync("service", "update", "web", "--replicas", "3");

        string history = (await manager.CtlAsync("service", "history", "web")).Succeeded().Output;
        Assert.Matches(@"(?m)^2 .* manager.*  image: web:1 -> web:2$", history);
        Assert.Matches(@"(?m)^3 \* .* manager.*  replicas: 1 -> 3$", history);
        Assert.Equal("replicated.replicas: 1 -> 3\n", (await manager.CtlAsync("service", "diff", "web")).Succeeded().Output);
        Assert.Equal(
            "task.container.image: web:2 -> web:1\n",
            (await manager.CtlAsync("service", "diff", "web", "--from", "2", "--to", "1")).Succeeded().Output
        );

        (await manager.CtlAsync("service", "rollback", "web", "--to", "1")).Succeeded();
        Assert.Equal("web:1", Assert.Single(manager.Writer.Committed.All<Service>()).Spec.Task.Container.Image);
        Assert.Matches(@"(?m)^1 \* .* manager.*; restored by manager", (await manager.CtlAsync("service", "history", "web")).Output);
        Assert.Equal("1\n2\n3\n", (await manager.CtlAsync("service", "history", "web", "--quiet")).Output);
        (await manager.CtlAsync("service", "rollback", "web", "--to", "9")).FailedWith("its history contains revisions 1, 2, 3");
        (await manager.CtlAsync("service", "diff", "web", "--from", "9")).FailedWith("web has no revision 9");
    }

    [Fact]
    public async Task Service_AutomaticRollback_DiffShowsTheFailedChange()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.CtlAsync("service", "create", "--name", "web", "--image", "web:1");
        await manager.CtlAsync("service", "update", "web", "--image", "web:2");
        Service updated = Assert.Single(manager.Writer.Committed.All<Service>());
        await manager.WriteAsync(tx =>
            tx.Update(
                updated
                    .WithSpec(updated.PreviousSpec)
                    .WithSpecVersion(updated.PreviousSpecVersion)
                    .WithPreviousSpec(null)
                    .WithPreviousSpecVersion(null)
            )
        );

        CtlResult result = await manager.CtlAsync("service", "diff", "web");

        MessageAssert.Mentions(result.Error, "revision 1 to 2", "rolled back");
        Assert.Equal("task.container.image: web:1 -> web:2\n", result.Output);
    }

    [Fact]
    public async Task Process_OtherVersionOfASecret_IsShownByName()
    {
        await using TestManager manager = await TestManager.StartAsync();
        manager.Input = "data";
        (await manager.CtlAsync("secret", "create", "password")).Succeeded();
        (
            await manager.CtlAsync("service", "create", "--name", "web", "--runtime", "process", "--command", "x", "--secret", "password")
        ).Succeeded();
        (await manager.CtlAsync("secret", "update", "password")).Succeeded();
        (await manager.CtlAsync("service", "update", "web", "--rm-secret", "password", "--add-secret", "password")).Succeeded();

        Assert.Equal(
            "task.secrets[password]: password -> password.v2\n",
            (await manager.CtlAsync("service", "diff", "web")).Succeeded().Output
        );
        Assert.Contains(
            ": password -> password.v2\n",
            (await manager.CtlAsync("service", "history", "web")).Output,
            StringComparison.Ordinal
        );
        Assert.Matches(@"(?m)^  Secrets +: \[password\.v2\]$", (await manager.CtlAsync("service", "inspect", "web")).Succeeded().Output);
    }

    [Fact]
    public async Task Secret_UpdateVersions_AndAServiceThatFollows()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, "data", TestContext.Current.CancellationToken);
            (await manager.CtlAsync("secret", "create", "password", "--file", file)).Succeeded();
            (
                await manager.CtlAsync(
                    "service",
                    "create",
                    "--name",
                    "web",
                    "--image",
                    "web:1",
                    "--secret",
                    "password",
                    "--follow-secret",
                    "password"
                )
            ).Succeeded();

            Assert.Equal("password.v2\n", (await manager.CtlAsync("secret", "update", "password", "--file", file)).Succeeded().Output);

            string versions = (await manager.CtlAsync("secret", "versions", "password")).Succeeded().Output;
            Assert.Matches(@"(?m)^1 +\w+ +password +.* web$", versions);
            Assert.Matches(@"(?m)^2 +\w+ +password\.v2 ", versions);
        }
        finally
        {
            File.Delete(file);
        }

        Service service = Assert.Single(manager.Writer.Committed.All<Service>());
        Assert.Equal("latest", service.Spec.Annotations.Labels["swarm.ext.v1.secret.password"]);
        (await manager.CtlAsync("service", "update", "web", "--rm-secret", "password")).Succeeded();
        service = Assert.Single(manager.Writer.Committed.All<Service>());
        Assert.Empty(service.Spec.Task.Container.Secrets);
        Assert.Empty(service.Spec.Annotations.Labels);
    }

    [Theory]
    [InlineData("secret")]
    [InlineData("config")]
    public async Task Remove_NameOfTheFirstVersion_RemovesAllVersions(string kind)
    {
        await using TestManager manager = await TestManager.StartAsync();
        manager.Input = "data";
        (await manager.CtlAsync(kind, "create", "tok")).Succeeded();
        (await manager.CtlAsync(kind, "update", "tok")).Succeeded();
        (await manager.CtlAsync(kind, "update", "tok")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "web", "--image", "web:1", $"--{kind}", "tok.v2")).Succeeded();

        (await manager.CtlAsync(kind, "rm", "tok")).FailedWith("none of its 3 versions were removed: service web uses tok.v2");
        Assert.Equal("tok\ntok.v2\ntok.v3\n", await NamesAsync());
        (await manager.CtlAsync(kind, "rm", "tok.v3")).Succeeded();
        Assert.Equal("tok\ntok.v2\n", await NamesAsync());

        (await manager.CtlAsync("service", "rm", "web")).Succeeded();
        (await manager.CtlAsync(kind, "rm", "tok", "tok.v2")).Succeeded();
        Assert.Equal("", await NamesAsync());

        async Task<string> NamesAsync() =>
            string.Concat(
                (await manager.CtlAsync(kind, "ls", "--format", "{{.Name}}"))
                    .Succeeded()
                    .Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Order(StringComparer.Ordinal)
                    .Select(static n => n + "\n")
            );
    }

    [Fact]
    public async Task Service_Rebalance_ShowsThePlanAndMovesNothing()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        await manager.CtlAsync("service", "create", "--name", "web", "--image", "web:1", "--replicas", "2");
        Service service = Assert.Single(manager.Writer.Committed.All<Service>());
        foreach (ClusterTask task in (ClusterTask[])[TestObjects.Task("t1", service), TestObjects.Task("t2", service, slot: 2)])
        {
            await manager.PutAsync(task);
        }

        Assert.Equal(
            """
            Task   From    To
            ----   ----    --
            web.2  node-1  node-2

            Node    Tasks Now  Tasks After
            ----    ---------  -----------
            node-1  2          1
            node-2  0          1

            No tasks were moved. Rerun the command with --apply to move them.

            """,
            (await manager.CtlAsync("service", "rebalance")).Succeeded().Output
        );
        Assert.Equal("No tasks have been moved yet.\n", (await manager.CtlAsync("service", "rebalance", "--status")).Succeeded().Output);

        (await manager.CtlAsync("service", "rebalance", "web", "--apply", "--detach")).Succeeded();
        Assert.Equal("0/1 moved\n", (await manager.CtlAsync("service", "rebalance", "--status")).Succeeded().Output);
        CtlResult second = await manager.CtlAsync("service", "rebalance", "--apply");
        Assert.Contains("tasks are already being moved", second.Error, StringComparison.Ordinal);
        Assert.Equal(
            "0/1 moved, stopped: requested by a user\n",
            (await manager.CtlAsync("service", "rebalance", "--stop")).Succeeded().Output
        );
    }

    [Fact]
    public void Rebalance_Line_HasAllNumbers() =>
        Assert.Equal(
            "3/8 moved, 1 no longer possible, 2 in progress",
            RebalanceCommand.Line(
                new RebalanceStatus
                {
                    State = RebalanceStatus.Types.State.Running,
                    Requested = 8,
                    Moved = 3,
                    Skipped = 1,
                    InProgress = { new TaskMoveInProgress(), new TaskMoveInProgress() },
                }
            )
        );
}
