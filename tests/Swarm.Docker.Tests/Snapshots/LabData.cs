// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>What an operator does with the Docker CLI, and a user with a workspace.</summary>
internal static class LabData
{
    /// <summary>An image that no registry has, with an anonymous volume at <c>/data</c>.</summary>
    public const string BuiltImage = "localhost/built:1";

    public static ContainerSandboxBuilder Workspace { get; } =
        Sandbox.Image(BuiltImage).Directory("/work").SuspendWhenIdle(TimeSpan.FromHours(1));

    public static async Task<string[]> DockerAsync(this PrivateEngine engine, params string[] arguments)
    {
        var variables = new Dictionary<string, string> { ["DOCKER_BUILDKIT"] = "0", ["DOCKER_CONFIG"] = Path.Combine(engine.Root, "cli") };
        return (await Tool.RunProgramAsync("docker", variables, ["--host", engine.Endpoint.OriginalString, .. arguments]))
            .Succeeded()
            .Lines;
    }

    public static async Task BuildImageAsync(this PrivateEngine engine, string name = BuiltImage)
    {
        using var context = new TemporaryDirectory();
        await File.WriteAllTextAsync(context.At("Dockerfile"), $"FROM {PrivateEngine.Image}\nRUN echo built >/built\nVOLUME /data\n");
        await engine.DockerAsync("build", "--network", "none", "--tag", name, context.Root);
    }

    /// <summary>Runs the usual cleanup job. Since Docker 23 it spares named volumes, so another command removes those.</summary>
    public static async Task PruneAllAsync(this PrivateEngine engine, bool isInstalled)
    {
        await engine.DockerAsync("system", "prune", "-a", "--volumes", "--force");
        if (!isInstalled)
        {
            await engine.DockerAsync("volume", "prune", "--all", "--force");
        }
    }

    public static async Task<string> ShellAsync(this Sandbox box, string script) =>
        (await box.ExecAsync(["sh", "-ec", script])).Expect(static result => result.IsSuccess).StandardOutput.Text;

    public static FileInfo[] ListLayers(this LabApplication app) =>
        [.. new DirectoryInfo(app.Home).GetDirectories("*.layers", SearchOption.AllDirectories).SelectMany(static d => d.GetFiles())];

    public static Task WaitForNoLayersAsync(params LabApplication[] apps) =>
        Eventually.TrueAsync(
            "all layers are deleted",
            () => Task.FromResult(!apps.SelectMany(ListLayers).Any()),
            () => Task.FromResult(string.Join('\n', apps.SelectMany(ListLayers)))
        );

    public static async Task SetAvailabilityAsync(this SwarmClient swarm, string node, NodeSpec.Types.Availability availability) =>
        await swarm.Nodes.UpdateAsync((await swarm.Nodes.ResolveAsync(node)).Id, spec => spec.Availability = availability);
}
