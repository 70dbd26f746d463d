// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.DockerClients.Tests;

/// <summary>Builds images through a real node's socket, using the Docker CLI and its plugins. All images are local.</summary>
public sealed class BuildTests(OneNode machine) : IClassFixture<OneNode>, IAsyncLifetime
{
    // test.sh downloads the plugins. The CLI looks for them in its configuration directory.
    private static readonly string Files = $$"""
        mkdir -p "$DOCKER_CONFIG" build && ln -sfn '{{Tool.Root}}/artifacts/tools/docker/usr/libexec/docker/cli-plugins' "$DOCKER_CONFIG/cli-plugins"
        cat >build/Dockerfile <<'END'
        FROM {{PrivateEngine.Image}} AS first
        COPY text /text
        RUN cat /text /text >/twice
        FROM {{PrivateEngine.Image}}
        COPY --from=first /twice /www/index.html
        END
        cat >build/compose.yml <<'END'
        services:
          web:
            build: .
            image: built:1
            command: httpd -f -p 80 -h /www
          client:
            image: {{PrivateEngine.Image}}
            depends_on: [web]
        END
        """;

    public async ValueTask InitializeAsync()
    {
        await machine.ResetAsync();
        await machine.Node.SucceedAsync($"{Files}\ndocker swarm init --advertise-addr 10.99.0.1");
    }

    public ValueTask DisposeAsync() => default;

    [Theory]
    [InlineData("docker build --tag built:1 .")]
    [InlineData("docker buildx build --load --tag built:1 .")]
    [InlineData("docker compose build")]
    public async Task Build_ThroughTheSocket_CreatesTheImage(string command)
    {
        // Different content keeps the CLI from reusing the result of an earlier build.
        string output = await machine.Node.SucceedAsync(
            $"""
            set -e
            cd build
            echo '{command}' >text
            {command} >&2
            docker run --rm --network none built:1 cat /www/index.html
            docker image rm built:1 >&2
            """
        );

        Assert.Equal($"{command}\n{command}\n", output);
    }

    [Fact]
    public async Task ComposeUp_ThroughTheSocket_BuildsAndConnectsTheContainers()
    {
        await machine.Node.SucceedAsync("cd build && echo up >text && docker compose up --build --detach");

        string page = "";
        await Eventually.TrueAsync(
            "a container finds the other one",
            async () =>
                (page = (await machine.Node.RunAsync("cd build && docker compose exec -T client wget -q -O - http://web/")).Output).Length
                > 0,
            async () => (await machine.Node.RunAsync("cd build && docker compose ps --all; docker compose logs")).Output
        );

        Assert.Equal("up\nup\n", page);
        Assert.Equal("", await machine.Node.SucceedAsync("cd build && docker compose down && docker compose ps --all --quiet"));
    }
}
