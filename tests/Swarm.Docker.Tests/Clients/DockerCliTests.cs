// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.DockerClients.Tests;

/// <summary>Runs the Docker CLI demo the way run.sh does, and the commands in its guide.</summary>
public sealed class DockerCliTests
{
    private const string Page = "docs/guides/docker-cli.md";

    // A node started by a script must exit with it.
    private const string EndBatchJobs = "trap 'kill $(jobs -p); wait' EXIT\n";

    private static readonly string WaitUntil = $$$"""
        wait_until() {
          local end=$((SECONDS + {{{TestLimits.HangSeconds}}}))
          until eval "$1"; do
            [ $SECONDS -lt $end ] || { echo "this did not happen in time: $1" >&2; docker node ls; exit 1; }
            sleep 0.3
          done
        }
        """;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Tour_WithTheDockerCommandOnce_EndsWithZero()
    {
        ToolResult tour = await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "run.sh"), null, "--docker-cli", "--once", "--no-compile");

        Assert.True(tour.ExitCode == 0, tour.Output + tour.Error);
        Assert.Contains("All steps succeeded", tour.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Page_AllCommands_DoWhatItSays()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("swarm-page-");
        await using ApiNode machine = await ApiNode.CreateAsync("node1", directory.FullName);
        await machine.AddAddressAsync();
        string script = DocumentedPage.CreateScript(
            Page,
            directory.FullName,
            ("/run/swarm/", directory.FullName + "/"),
            ("8080:80 nginx", $"8080:80 --no-resolve-image {PrivateEngine.Image} web"),
            ("image: nginx", $"image: {PrivateEngine.Image}\n    command: web")
        );

        // The guide starts the node itself, using the engine in DOCKER_HOST.
        await File.WriteAllTextAsync(Path.Combine(directory.FullName, "bin", "swarmd"), $"#!/bin/sh\nexec {Swarmd(directory)} \"$@\"\n");
        await machine.SucceedAsync(
            EndBatchJobs + script,
            ("DOCKER_HOST", machine.Engine.Endpoint.OriginalString),
            ("SWARM_SOCKET", Path.Combine(directory.FullName, "control.sock"))
        );
        directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Page_MoveFromDocker_KeepsTheContainersOfServices()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("swarm-page-");
        await using ApiNode docker = await ApiNode.CreateAsync("docker-1", directory.FullName);
        await using ApiNode machine = await ApiNode.CreateAsync("new", directory.FullName);
        await docker.Engine.ConnectAsync("192.0.2.1/24", machine.Engine, "192.0.2.9/24");
        string dockerHost = docker.Engine.Endpoint.OriginalString;
        await docker.SucceedAsync("docker swarm init --advertise-addr 192.0.2.1", ("DOCKER_HOST", dockerHost));
        await docker.SucceedAsync(
            $"docker service create --name web --replicas 2 --no-resolve-image {PrivateEngine.Image}",
            ("DOCKER_HOST", dockerHost)
        );

        string[] blocks =
        [
            .. DocumentedShell
                .Blocks(Page, "Migrate from Docker Swarm mode")
                .Select(b => b.Replace("/run/swarm/", directory.FullName + "/", StringComparison.Ordinal)),
        ];
        string token = (await docker.SucceedAsync(blocks[0], ("DOCKER_HOST", dockerHost))).Trim();
        Assert.StartsWith("SWMTKN-1-", token, StringComparison.Ordinal);

        // This node takes over from the engine as a worker. It runs on the engine's machine until the script below exits.
        DirectoryInfo own = directory.CreateSubdirectory("docker-1");
        string replacement = Path.Combine(directory.FullName, "replacement.sh");
        await File.WriteAllTextAsync(
            replacement,
            $$$"""
            {{{EndBatchJobs}}}
            set -eu
            export DOCKER_HOST={{{dockerHost}}}
            {{{ApiNode.WaitForJoin}}}
            {{{WaitUntil}}}
            swarmd() { exec {{{Swarmd(own)}}} --hostname docker-1 "$@"; }
            {{{InOwnDirectory(blocks[1])}}}
            wait_until 'docker -H unix://{{{own.FullName}}}/docker.sock version >/dev/null 2>&1'
            {{{InOwnDirectory(blocks[7]).Replace("SWMTKN-1-...", "$1", StringComparison.Ordinal)}}}
            wait
            """
        );
        string script = $$$"""
            set -eu
            {{{ApiNode.WaitForJoin}}}
            {{{WaitUntil}}}
            containers() { docker -H "$1" ps --quiet --no-trunc | sort; }
            swarmd() { exec {{{Swarmd(directory)}}} --hostname new "$@"; }
            engine=$DOCKER_HOST
            before=$(containers {{{dockerHost}}})
            {{{blocks[1]}}}
            wait_until 'docker -H unix://{{{directory.FullName}}}/docker.sock version >/dev/null 2>&1'
            {{{blocks[2].Replace("SWMTKN-1-...", token, StringComparison.Ordinal)}}}
            wait_until '[ "$(docker node ls --format "{{.ManagerStatus}}" | grep -c Reachable)" = 1 ]'
            {{{blocks[3]}}}
            wait_until 'docker node ls --format "{{.Hostname}} {{.ManagerStatus}}" | grep -x "new Leader"'
            wait_until '[ "$(docker node ls --format "{{.Status}}" | grep -c Ready)" = 2 ]'
            [ "$(containers {{{dockerHost}}})" = "$before" ] || { echo "containers were replaced" >&2; exit 1; }
            {{{blocks[4]}}}
            wait_until '[ "$(containers "$engine" | wc -l)" = 2 ]'
            wait_until 'docker -H {{{dockerHost}}} info | grep "Is Manager: false"'
            DOCKER_HOST={{{dockerHost}}} bash -c '{{{blocks[5]}}}'
            {
            {{{blocks[6]}}}
            } >removed-and-token
            {{{string.Join(' ', docker.Engine.CommandInNetwork("bash", replacement))}}} "$(tail -n 1 removed-and-token)" &
            wait_until 'docker node ls --format "{{.Hostname}} {{.Status}} {{.Availability}}" | grep -x "docker-1 Ready Active"'
            docker service scale --detach web=4
            wait_until '[ -n "$(containers {{{dockerHost}}})" ]'
            """;

        await machine.SucceedAsync(EndBatchJobs + script, ("DOCKER_HOST", machine.Engine.Endpoint.OriginalString));
        directory.Delete(recursive: true);

        string InOwnDirectory(string block) => block.Replace(directory.FullName, own.FullName, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("active false", "worker")]
    [InlineData("active true", "manager")]
    public async Task Join_ThatContinuesInTheBackground_IsAwaited(string state, string role)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("swarm-join-");
        await File.WriteAllTextAsync(
            Path.Combine(directory.FullName, "docker"),
            $$$"""
            #!/usr/bin/env bash
            case "$*" in
              '-H host swarm join manager')
                echo 'Timeout was reached before node joined. The attempt to join the swarm will continue in the background.' >&2
                exit 1 ;;
              '-H host info '*) if [ -e joined ]; then echo '{{{state}}}'; else touch joined; echo 'pending false'; fi ;;
              '-H host node ls') ;;
              *) exit 2 ;;
            esac
            """
        );

        ToolResult join = await Tool.RunProgramAsync(
            "bash",
            null,
            "-euc",
            $"""
            cd '{directory.FullName}'
            chmod +x docker
            PATH=$PWD:$PATH
            {ApiNode.WaitForJoin}
            docker -H host swarm join manager
            """
        );

        Assert.Equal($"This node joined a swarm as a {role}.\n", join.Succeeded().Output);
        directory.Delete(recursive: true);
    }

    private static string Swarmd(DirectoryInfo directory) =>
        $"'{Tool.Path("swarmd")}' --state-dir '{directory.FullName}/node' --listen-control-api '{directory.FullName}/control.sock'";
}
