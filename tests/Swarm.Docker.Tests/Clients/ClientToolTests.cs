// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>Runs Ansible and the Docker SDK for Python against a real node.</summary>
[Needs("ansible-playbook", "/usr/lib/python3/dist-packages/docker", "/usr/lib/python3/dist-packages/jsondiff")]
public sealed partial class ClientToolTests(OneNode machine) : IClassFixture<OneNode>
{
    private const string Python = "/usr/bin/python3"; // Debian's packages only work with this interpreter.

    private static string Folder { get; } = Path.Combine(Tool.Root, "tests", "Swarm.Docker.Tests", "Clients", "Tools");

    [Fact]
    public async Task Ansible_SamePlaybookTwice_ChangesNothingTheSecondTime()
    {
        await machine.ResetAsync();

        string first = await PlayAsync();
        Assert.Equal("7", Changed().Match(first).Groups[1].Value);
        string second = await PlayAsync();
        Assert.True(Changed().Match(second).Groups[1].Value == "0", second);

        string services = await machine.Node.SucceedAsync("docker service ls --format '{{.Name}} {{.Ports}}'");
        Assert.Equal("extra_idle \nweb *:8080->80/tcp\n", services);
    }

    [Fact]
    public async Task PythonClient_ServicesLogsEventsAndExec_Work()
    {
        await machine.ResetAsync();

        string output = await machine.Node.SucceedAsync($"{Python} {Folder}/client.py");

        Assert.Equal("All steps succeeded\n", output);
    }

    private Task<string> PlayAsync() =>
        machine.Node.SucceedAsync(
            $"export ANSIBLE_HOME=$PWD/ansible; ansible-playbook -i localhost, -c local {Folder}/cluster.yml",
            ("ANSIBLE_PYTHON_INTERPRETER", Python),
            ("ANSIBLE_NOCOLOR", "1")
        );

    [GeneratedRegex(@"changed=(\d+)")]
    private static partial Regex Changed();
}
