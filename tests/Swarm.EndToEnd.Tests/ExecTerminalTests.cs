// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmctl task exec</c> in a terminal. The cluster provides the terminal by running swarmctl in a task.</summary>
[Collection(OneWorkerCluster.Name)]
public sealed class ExecTerminalTests(OneWorkerCluster fixture)
{
    private const string Program = "trap 'exit 7' INT; echo ready; while :; do sleep 1000; done";
    private static readonly byte[] CtrlC = [3];

    private readonly ProcessCluster _cluster = fixture.Cluster;

    // Without -i, swarmctl itself exits. With -i, the keystroke goes to the program in the task.
    [Theory]
    [InlineData("-t", 130)]
    [InlineData("-it", 7)]
    public async Task TaskExec_CtrlC_EndsTheCommandOrReachesTheProgram(string flags, int exitCode)
    {
        string service = $"exec{flags}";
        (await _cluster.CreateSleeperAsync(service, 1)).Succeeded();
        await _cluster.WaitForReplicasAsync(service, "1/1");
        string task = Assert.Single(await _cluster.RunningAsync(service)).Id;
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        await using var client = new SwarmClient(_cluster.Socket);
        await using TaskExec swarmctl = await client.Tasks.ExecAsync(
            task,
            [Tool.Path("swarmctl"), "--socket", _cluster.Socket, "task", "exec", flags, task, "sh", "-c", Program],
            new ExecOptions
            {
                Terminal = new TerminalSize { Rows = 24, Columns = 80 },
            },
            limit.Token
        );

        string output = "";
        bool isPressed = false;
        await foreach (ExecChunk part in swarmctl.ReadOutputAsync(limit.Token))
        {
            output += Encoding.UTF8.GetString(part.Data.Span);
            if (!isPressed && output.Contains("ready", StringComparison.Ordinal))
            {
                isPressed = true;
                await swarmctl.WriteInputAsync(CtrlC, limit.Token);
            }
        }

        Assert.True(swarmctl.ExitCode == exitCode, $"exit code {swarmctl.ExitCode}: {output}");
        (await _cluster.CtlAsync("service", "rm", service)).Succeeded();
    }
}
