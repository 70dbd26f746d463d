// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Tests service secrets, updates and logs.</summary>
[Collection(OneWorkerCluster.Name)]
public sealed class ServiceTests(OneWorkerCluster fixture)
{
    private readonly ProcessCluster _cluster = fixture.Cluster;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task SecretsAndConfigs_ReachTheProcess_AndGoWithIt()
    {
        string file = Path.Combine(_cluster.Directory, "data");
        await File.WriteAllTextAsync(file, "open sesame\n");
        (await _cluster.CtlAsync("secret", "create", "password", "--file", file)).Succeeded();
        await File.WriteAllTextAsync(file, "good morning\n");
        (await _cluster.CtlAsync("config", "create", "greeting", "--file", file)).Succeeded();
        await CreateScriptAsync(
            "reader",
            "cat $SWARM_SECRETS_DIR/password $SWARM_CONFIGS_DIR/greeting; echo in=$SWARM_SECRETS_DIR; stat -c mode=%a $SWARM_SECRETS_DIR/password; exec sleep 100000",
            "--secret",
            "password",
            "--config",
            "greeting"
        );
        ToolResult log = await UntilLoggedAsync("reader", "mode=");

        string[] lines = [.. log.Lines.Select(l => l[(l.IndexOf('|', StringComparison.Ordinal) + 2)..])];
        Assert.Equal(["open sesame", "good morning"], lines[..2]);
        Assert.Equal("mode=400", lines[3]);
        string directory = lines[2]["in=".Length..];
        Assert.True(Directory.Exists(directory));
        Assert.DoesNotContain(
            "sesame",
            (await _cluster.CtlAsync("secret", "inspect", "password")).Succeeded().Output,
            StringComparison.Ordinal
        );
        (await _cluster.CtlAsync("secret", "rm", "password")).FailedWith("password", "in use", "reader");

        (await _cluster.CtlAsync("service", "rm", "reader")).Succeeded();
        await _cluster.WaitUntilAsync("the task's secrets are deleted from the disk", () => Task.FromResult(!Directory.Exists(directory)));
        (await _cluster.CtlAsync("secret", "rm", "password")).Succeeded();
        (await _cluster.CtlAsync("config", "rm", "greeting")).Succeeded();
    }

    [Fact]
    public async Task UnknownSecret_IsRejected_AndNoServiceIsMade()
    {
        (await _cluster.CreateSleeperAsync("lacking", 1, "--secret", "nosuchsecret")).FailedWith("secret", "nosuchsecret", "not found");

        Assert.DoesNotContain((await _cluster.CtlAsync("service", "ls")).Rows, r => r[1] == "lacking");
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Update_ReplacesTheTasksStopFirst_AndCompletes()
    {
        string journal = Path.Combine(_cluster.Directory, "journal");
        await CreateScriptAsync(
            "rolling",
            $"trap 'echo $SWARM_TASK_SLOT stop $COLOUR >>{journal}; exit 0' TERM; echo $SWARM_TASK_SLOT start $COLOUR >>{journal}; sleep 100000 & wait",
            "--env",
            "COLOUR=red",
            "--replicas",
            "3"
        );
        await _cluster.WaitForReplicasAsync("rolling", "3/3");
        await _cluster.WaitUntilAsync("three have started", async () => (await File.ReadAllLinesAsync(journal)).Length == 3);
        List<(string Id, string Name, string Node)> before = await _cluster.RunningAsync("rolling");

        (
            await _cluster.CtlAsync(
                "service",
                "update",
                "rolling",
                "--env",
                "COLOUR=blue",
                "--update-parallelism",
                "1",
                "--update-delay",
                "1s"
            )
        ).Succeeded(); // A process takes a moment to write its first line.
        await _cluster.WaitUntilAsync("the update is COMPLETED", async () =>
            (await _cluster.CtlAsync("service", "inspect", "rolling")).Output.Contains("COMPLETED", StringComparison.Ordinal)
        );

        List<(string Id, string Name, string Node)> after = await _cluster.RunningAsync("rolling");
        Assert.Equal(before.Select(t => t.Name).Order(), after.Select(t => t.Name).Order());
        Assert.Empty(before.Select(t => t.Id).Intersect(after.Select(t => t.Id)));
        string[] lines = await File.ReadAllLinesAsync(journal);
        Assert.All((string[])["1", "2", "3"], slot =>
            Assert.Equal(
                [$"{slot} start red", $"{slot} stop red", $"{slot} start blue"],
                lines.Where(l => l.StartsWith(slot, StringComparison.Ordinal))
            )
        );

        // The update only stops a task once the previous replacement is running.
        Assert.Equal(["stop", "start", "stop", "start", "stop", "start"], lines[3..].Select(l => l.Split(' ')[1]));
        (await _cluster.CtlAsync("service", "rm", "rolling")).Succeeded();
    }

    [Fact]
    public async Task Logs_Follow_ShowWhatIsPrintedMeanwhile_AlsoByTasksThatStartLater()
    {
        string gate = Path.Combine(_cluster.Directory, "gate");
        await CreateScriptAsync(
            "talker",
            $"echo early $SWARM_TASK_SLOT; until [ -e {gate} ]; do sleep 0.1; done; echo late $SWARM_TASK_SLOT; exec sleep 100000"
        );
        await _cluster.WaitForReplicasAsync("talker", "1/1");
        await using NodeProcess logs = NodeProcess.StartProgram(
            Tool.Path("swarmctl"),
            [],
            "--socket",
            _cluster.Socket,
            "service",
            "logs",
            "--follow",
            "talker"
        );
        await SeenAsync("early 1");
        Assert.DoesNotContain("late", logs.Output, StringComparison.Ordinal);

        await File.WriteAllTextAsync(gate, "");
        await SeenAsync("late 1");
        (await _cluster.CtlAsync("service", "update", "talker", "--replicas", "2")).Succeeded();
        await SeenAsync("late 2");
        Assert.Contains("talker.2.", logs.Output, StringComparison.Ordinal);

        Assert.Equal(130, await logs.InterruptAsync());
        Assert.DoesNotContain("   at ", logs.Output, StringComparison.Ordinal);
        Assert.Equal(4, logs.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        (await _cluster.CtlAsync("service", "rm", "talker")).Succeeded();

        Task SeenAsync(string text) =>
            _cluster.WaitUntilAsync($"the log shows '{text}':\n{logs.Output}", () =>
                Task.FromResult(logs.Output.Contains("| " + text, StringComparison.Ordinal))
            );
    }

    [Fact]
    public async Task Events_TheirReaderHasEnded_EndTheCommand()
    {
        (await _cluster.CreateSleeperAsync("changing", 0)).Succeeded();
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = _cluster.Socket };
        string command = $"'{Tool.Path("swarmctl")}' events --filter type=service --filter name=changing | head -n 1";
        Task<ToolResult> events = Tool.RunProgramAsync("bash", environment, "-c", command);

        int number = 0;
        await _cluster.WaitUntilAsync("the command ends after its first line", async () =>
        {
            (await _cluster.CtlAsync("service", "update", "changing", "--label", $"number={number++}")).Succeeded();
            return events.IsCompleted;
        });

        Assert.Contains("service changing has a new spec", (await events).Output, StringComparison.Ordinal);
        (await _cluster.CtlAsync("service", "rm", "changing")).Succeeded();
    }

    private async Task CreateScriptAsync(string name, string script, params string[] more) =>
        (
            await _cluster.CtlAsync([
                "service",
                "create",
                "--name",
                name,
                "--runtime",
                "process",
                "--command",
                "/bin/sh",
                "--args=-c",
                "--args",
                script,
                .. more,
            ])
        ).Succeeded();

    private async Task<ToolResult> UntilLoggedAsync(string service, string text)
    {
        ToolResult? log = null;
        await _cluster.WaitUntilAsync($"the log of {service} shows '{text}'", async () =>
            (log = await _cluster.CtlAsync("service", "logs", service)).Output.Contains(text, StringComparison.Ordinal)
        );
        return log!.Succeeded();
    }
}
