// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Swarm.EndToEnd.Testing;

namespace Swarm.Aspire.Tests;

/// <summary>Starts the development cluster's processes with the arguments that Aspire would use.</summary>
public sealed class ClusterResourceTests
{
    [Fact]
    [Level(TestLevel.Long)]
    public async Task AddSwarmCluster_ItsPrograms_FormACluster()
    {
        IDistributedApplicationBuilder builder = CreateBuilder();
        SwarmClusterResource cluster = builder.AddSwarmCluster("dev", static options => options.Program = Tool.Path("swarmd")).Resource;
        ExecutableResource[] nodes = [.. builder.Resources.OfType<ExecutableResource>()];
        Assert.Equal(["dev", "dev-worker-1", "dev-worker-2"], nodes.Select(static n => n.Name));
        var processes = new List<NodeProcess>();
        try
        {
            foreach (ExecutableResource node in nodes)
            {
                processes.Add(NodeProcess.StartProgram(node.Command, [], await GetArgumentsAsync(builder, node)));
            }

            await Eventually.TrueAsync(
                "three nodes are READY",
                async () => (await Swarmctl.RunAsync(cluster.ControlSocket, "node", "ls")).Rows.Count(static r => r.Contains("READY")) == 3,
                () => Task.FromResult(string.Join('\n', processes.Select(static p => p.Output)))
            );
        }
        finally
        {
            foreach (NodeProcess process in processes)
            {
                await process.DisposeAsync();
            }

            Array.ForEach(nodes, static n => Directory.Delete(n.WorkingDirectory, recursive: true));
        }
    }

    [Fact]
    public void AddSwarmCluster_InADeployment_AddsNoResource()
    {
        IDistributedApplicationBuilder builder = CreateBuilder("--operation", "publish");

        Assert.Equal("/var/run/swarmd.sock", builder.AddSwarmCluster().Resource.ControlSocket);
        Assert.Empty(builder.Resources);
    }

    [Fact]
    public void AddSwarmPeers_InADeployment_SaysWhatToUse()
    {
        IDistributedApplicationBuilder builder = CreateBuilder("--operation", "publish");

        InvalidOperationException error = Assert.Throws<InvalidOperationException>(() => builder.AddSwarmPeers("shop", "../Shop"));

        Assert.Contains("add the project with AddDotnetProject", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("../Missing")]
    public void AddSwarmPeers_WithoutAProject_AddsNoResource(string path)
    {
        IDistributedApplicationBuilder builder = CreateBuilder();

        Assert.Throws<ArgumentException>("projectPath", () => builder.AddSwarmPeers("shop", path));

        Assert.Empty(builder.Resources);
    }

    private static IDistributedApplicationBuilder CreateBuilder(params string[] arguments) =>
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = arguments, DisableDashboard = true });

    private static async Task<string[]> GetArgumentsAsync(IDistributedApplicationBuilder builder, ExecutableResource node)
    {
        var arguments = new List<object>();
        var context = new CommandLineArgsCallbackContext(arguments, node, TestContext.Current.CancellationToken)
        {
            ExecutionContext = builder.ExecutionContext,
        };
        foreach (CommandLineArgsCallbackAnnotation annotation in node.Annotations.OfType<CommandLineArgsCallbackAnnotation>())
        {
            await annotation.Callback(context);
        }

        return [.. arguments.Select(static a => (string)a)];
    }
}
