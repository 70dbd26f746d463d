// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client.Tests.Versions;

public sealed class SpecDifferenceTests
{
    [Fact]
    public void Changes_OfCommonSettings_AreReadable()
    {
        ServiceSpec before = Swarm.Core.ServiceBuilder.Replicated("web").Image("web:1");
        ServiceSpec after = Swarm
            .Core.ServiceBuilder.From(before.Clone())
            .Label("a.b", "c")
            .Limit(0.5, "512m")
            .Publish(8080, 80)
            .Container(static c => c.Env("A", "1").Hostname("web"));

        Assert.Equal(
            ["CPU limit: 0.5", "environment variable: A=1", "hostname: web", "label a.b: c", "memory limit: 512 MiB", "port: 8080:80/tcp"],
            SpecDifference.Between(before, after).Select(static c => $"{c.Name}: {c.After}").Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void Between_EqualSpecs_IsEmpty() => Assert.Empty(SpecDifference.Between(TestObjects.Spec("web"), TestObjects.Spec("web")));

    [Fact]
    public void Between_ChangedSpec_NamesEachField()
    {
        ServiceSpec before = TestObjects.Spec("web");
        before.Task.Container.Env.AddRange(["A=1", "B=2"]);
        before.Annotations.Labels["tier"] = "front";
        ServiceSpec after = before.Clone();
        after.Task.Container.Image = "busybox:2";
        after.Task.Container.Env[1] = "B=3";
        after.Annotations.Labels["tier"] = "back";
        after.Replicated.Replicas = 5;
        after.Update = new UpdateConfig { Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(1.5)) };

        Assert.Equal(
            [
                new SpecChange("annotations.labels[tier]", "front", "back"),
                new SpecChange("task.container.image", "busybox:local", "busybox:2"),
                new SpecChange("task.container.env", "B=2", null),
                new SpecChange("task.container.env", null, "B=3"),
                new SpecChange("replicated.replicas", "2", "5"),
                new SpecChange("update.delay", null, "1.5s"),
            ],
            SpecDifference.Between(before, after)
        );
    }

    [Fact]
    public void Between_Processes_ComparesTheirPayloads()
    {
        ServiceSpec before = TestObjects.Spec("web"),
            after = TestObjects.Spec("web");
        before.Task = TestObjects.Process("/bin/old");
        after.Task = TestObjects.Process("/bin/new");

        Assert.Equal([new SpecChange("task.generic.payload.command", "/bin/old", "/bin/new")], SpecDifference.Between(before, after));
    }

    [Fact]
    public void Between_ScaledToZero_ShowsBothNumbers()
    {
        ServiceSpec one = TestObjects.Spec("web", replicas: 1),
            none = TestObjects.Spec("web", replicas: 0);

        Assert.Equal([new SpecChange("replicated.replicas", "1", "0")], SpecDifference.Between(one, none));
        Assert.Equal([new SpecChange("replicated.replicas", "0", "1")], SpecDifference.Between(none, one));
        Assert.Empty(SpecDifference.Between(none, none.Clone()));
    }

    [Fact]
    public void Between_OtherVersionOfASecret_IsOneDifference()
    {
        ServiceSpec before = TestObjects.Spec("web");
        before.Task.Container.Secrets.AddRange([CreateReference("password", "1"), CreateReference("key", "5")]);
        before.Task.ResourceReferences.Add(new ResourceReference { ResourceId = "3", ResourceType = ResourceType.Config });
        ServiceSpec after = before.Clone();
        after.Task.Container.Secrets[0] = CreateReference("password.v2", "2");
        after.Task.Container.Secrets[1].File.Name = "tls";
        after.Task.ResourceReferences[0].ResourceId = "4";
        var names = new Dictionary<string, string> { ["3"] = "site", ["4"] = "site.v2" };

        Assert.Equal(
            [
                new SpecChange("task.container.secrets[password]", "password", "password.v2"),
                new SpecChange("task.container.secrets[key]", "key", "key:tls"),
                new SpecChange("task.configs[site]", "site", "site.v2"),
            ],
            SpecDifference.Between(before, after, names)
        );
        Assert.Contains(new SpecChange("task.configs[4]", null, "4"), SpecDifference.Between(before, after));
    }

    [Fact]
    public void Between_OtherMode_IsADifference()
    {
        ServiceSpec before = TestObjects.Spec("web", replicas: 1),
            after = TestObjects.Spec("web");
        after.Global = new GlobalService();

        Assert.Equal(
            [new SpecChange("replicated.replicas", "1", null), new SpecChange("global", null, "set")],
            SpecDifference.Between(before, after)
        );
    }

    private static SecretReference CreateReference(string name, string id) =>
        new()
        {
            SecretId = id,
            SecretName = name,
            File = new FileTarget
            {
                Name = name.Split('.')[0],
                Uid = "0",
                Gid = "0",
                Mode = SwarmDefaults.SecretFileMode,
            },
        };
}
