// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Builds and starts the Playground sample with its Dockerfile and Compose file, which the sandbox guide shows.</summary>
public sealed class PlaygroundComposeTests
{
    private static readonly string Sample = Path.Combine(Tool.Root, "samples", "Applications", "Playground");

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData("Dockerfile")]
    [InlineData("compose.yaml")]
    public void Guide_ShowsTheTestedFile(string name) =>
        Assert.Contains(
            File.ReadAllText(Path.Combine(Sample, name)),
            File.ReadAllText(Path.Combine(Tool.Root, "docs", "guides", "sandboxes.md")),
            StringComparison.Ordinal
        );

    [Fact]
    [Needs("openssl")]
    public async Task ComposeUp_TwiceOnOneVolume_RunsScriptsAndKeepsTheSandbox()
    {
        using var folder = new TemporaryDirectory();
        await using PrivateEngine engine = await PrivateEngine.StartAsync(new() { HasPrivateRunDirectory = true });
        string[] publish = ["publish", Sample, "-c", "Release", "--no-build", "-o", folder.At("playground/bin/publish")];
        (await Tool.RunLongProgramAsync("dotnet", null, publish)).Succeeded();

        // There is no registry, so images made from this machine's files stand in for the two that the sample pulls.
        IEnumerable<string> variables = await BaseImageRegistry.SaveRuntimeAsync(folder.At("base.tar"));
        await RunAsync(
            $"""
            ln -s '{engine.Endpoint.LocalPath}' /var/run/docker.sock
            cp '{Sample}/Dockerfile' '{Sample}/compose.yaml' .
            docker import --change 'ENV {string.Join(' ', variables)}' ../base.tar "$(sed -n 's/^FROM //p' Dockerfile)"
            docker tag {PrivateEngine.Image} busybox
            docker compose up --build --detach
            """
        );
        await WaitUntilServingAsync();
        await RunAsync("request guest -X PUT");

        Assert.Equal("1654\n", await RunAsync("docker compose exec -T app busybox id -u"));
        Assert.EndsWith("\n42\n", await PostAsync("runs", "echo $((6 * 7))"), StringComparison.Ordinal);
        await PostAsync("sandbox", "echo mine >index.html");
        Assert.DoesNotContain("[92]", await RunAsync("docker compose logs"), StringComparison.Ordinal);

        await RunAsync("docker compose down && docker compose up --detach");
        await WaitUntilServingAsync();

        // The proxy returns 503 until the node has found its sandboxes again.
        await Eventually.TrueAsync("the sandbox serves its page", async () => await RunAsync("request site/ || true") == "mine\n");
        Assert.EndsWith("\n43\n", await PostAsync("runs", "echo 43"), StringComparison.Ordinal);

        Task WaitUntilServingAsync() =>
            Eventually.TrueAsync(
                "the page is served",
                async () => (await RunAsync("request '' || true")).Contains("<title>Playground", StringComparison.Ordinal),
                () => RunAsync("docker compose logs")
            );

        Task<string> PostAsync(string path, string code) => RunAsync($$"""request api/{{path}} --json '{"code":"{{code}}"}'""");

        async Task<string> RunAsync(string commands)
        {
            string script = $$"""
                cd '{{folder.At("playground")}}'
                unset DOCKER_HOST
                export DOCKER_CONFIG='{{folder.At("docker")}}' DOCKER_GID=$(stat -c %g '{{engine.Endpoint.LocalPath}}')
                request() { curl -sS --fail-with-body --noproxy '*' -b ../cookies -c ../cookies "http://127.0.0.1:5000/$1" "${@:2}"; }
                {{commands}}
                """;
            string[] command = engine.CommandOnMachine("bash", "-ec", script);
            return (await Tool.RunProgramAsync(command[0], null, command[1..])).Succeeded().Output;
        }
    }
}
