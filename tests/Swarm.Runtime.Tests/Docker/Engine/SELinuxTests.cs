// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Tests.Engine;

/// <summary>
/// Uses a fake engine that labels files as the source of Docker and Podman does: only the source of an entry in <c>Binds</c> is relabeled,
/// with the option <c>Z</c> for one container, or <c>z</c> for all. An entry in <c>Mounts</c> keeps the host's label, which no container
/// may read.
/// </summary>
[Needs(TestMachine.Linux)]
[SupportedOSPlatform("linux")]
public sealed class SELinuxTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("name=selinux", "/run/secrets/key", "private")]
    [InlineData("name=selinux", "/run/secrets/Database:Password", "private")]
    [InlineData("name=apparmor", "/run/secrets/key", "host")]
    public async Task Prepare_LabelsSecretsAndConfigsForTheirContainer_ButNotTheUsersFiles(string security, string target, string label)
    {
        Dictionary<string, (string Label, bool IsReadOnly)> mounts = await PrepareAsync(security, "secrets", c =>
            c.Secret("key", target).Config("site", "/etc/site").Bind("/home", "/home")
        );

        Assert.Equal((label, true), mounts[target]);
        Assert.Equal((label, true), mounts["/etc/site"]);
        Assert.Equal(("host", false), mounts["/home"]);
    }

    [Fact]
    public async Task Prepare_ColonInTheSecretsDirectory_NamesTheOption()
    {
        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            PrepareAsync("name=selinux", "a:b", static c => c.Secret("key"))
        );

        MessageAssert.Mentions(error.Message, "SELinux", nameof(DockerExecutorOptions.SecretsDirectory));
    }

    private static Dictionary<string, (string Label, bool IsReadOnly)> Mount(JsonNode host)
    {
        var labels = new Dictionary<string, string>();
        var mounts = new List<(string Source, string Target, bool IsReadOnly)>();
        foreach (JsonNode? bind in host["Binds"]?.AsArray() ?? [])
        {
            string[] parts = bind!.ToString().Split(':');
            Assert.Equal(3, parts.Length);
            string[] options = parts[2].Split(',');
            mounts.Add((parts[0], parts[1], options.Contains("ro")));
            if (options.Contains("Z") || options.Contains("z"))
            {
                labels[parts[0]] = options.Contains("z") ? "shared" : "private";
            }
        }

        foreach (JsonNode? mount in host["Mounts"]?.AsArray() ?? [])
        {
            mounts.Add(((string)mount!["Source"]!, (string)mount["Target"]!, (bool?)mount["ReadOnly"] == true));
        }

        return mounts.ToDictionary(static m => m.Target, m => (labels.GetValueOrDefault(m.Source, "host"), m.IsReadOnly));
    }

    private async Task<Dictionary<string, (string Label, bool IsReadOnly)>> PrepareAsync(
        string security,
        string secrets,
        Action<ContainerBuilder> configure
    )
    {
        const string probe = "/containers/swarm-files-check-node";
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync($$"""{"SecurityOptions":["name=seccomp,profile=builtin","{{security}}"]}"""),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                probe + "/archive" => call.GuestStatusAsync(),
                probe + "/json" => call.JsonAsync("""{"Id":"probe","State":{"Status":"created"}}"""),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync("""{"Os":"linux"}"""),
                _ => call.RejectAsync(404, "No such container"),
            }
        );
        DockerExecutorOptions options = fake.Options();
        options.SecretsDirectory = _directory.At(secrets);
        await using var executor = new DockerExecutor(options);
        ClusterTask task = OneContainer.Task(spec => configure(new ContainerBuilder(spec)));
        await using ITaskController controller = executor.CreateController(task, new OneSecret());

        await controller.PrepareAsync(TestContext.Current.CancellationToken);

        FakeCall create = fake.Calls.Single(c => c.Path == "/containers/create" && c.Query.Contains(task.Id, StringComparison.Ordinal));
        return Mount(JsonNode.Parse(create.Body)!["HostConfig"]!);
    }
}
