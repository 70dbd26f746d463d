// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client.Tests.Versions;

/// <summary>Tests secret and config versions against a real control service.</summary>
public sealed class VersionTests
{
    [Fact]
    public async Task CreateVersion_CountsUp_AndKeepsTheLabels()
    {
        await using TestManager manager = await TestManager.StartAsync();
        SecretOperations secrets = manager.Client.Secrets;
        await secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "password", Labels = { ["tier"] = "front" } },
                Data = Bytes("1"),
            }
        );

        Secret second = await secrets.CreateVersionAsync("password", Bytes("2"));
        Secret third = await secrets.CreateVersionAsync(second.Id, Bytes("3"));

        Assert.Equal(("password.v3", "front"), (third.Spec.Annotations.Name, third.Spec.Annotations.Labels["tier"]));
        Assert.Equal("3", manager.Writer.Committed.Get<Secret>(third.Id)!.Spec.Data.ToStringUtf8());
        Assert.Equal(["password", "password.v2", "password.v3"], await NamesAsync(manager, "password"));
        Assert.Equal(["password", "password.v2", "password.v3"], await NamesAsync(manager, "password.v2"));
    }

    [Fact]
    public async Task CreateVersion_OfNothing_SaysThatItDoesNotExist()
    {
        await using TestManager manager = await TestManager.StartAsync();

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            manager.Client.Configs.CreateVersionAsync("nope", Bytes("1"))
        );

        Assert.Equal("config nope not found", error.Message);
    }

    [Fact]
    public async Task NewService_NameOfTheFirstVersion_MeansTheLatest()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ConfigOperations configs = manager.Client.Configs;
        Config first = await configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new Annotations { Name = "site" },
                Data = Bytes("1"),
            }
        );
        Config second = await configs.CreateVersionAsync("site", Bytes("2"));
        Config third = await configs.CreateVersionAsync("site", Bytes("3"));

        Assert.Equal(third.Id, await ConfigOfNewServiceAsync(manager, "a", "site"));
        Assert.Equal(second.Id, await ConfigOfNewServiceAsync(manager, "b", "site.v2"));
        Assert.Equal(first.Id, await ConfigOfNewServiceAsync(manager, "c", first.Id));
    }

    [Fact]
    public async Task NewService_OtherClientReplacedOnlyTheFirstVersion_GetsTheNewData()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ConfigOperations configs = manager.Client.Configs;
        var annotations = new Annotations { Name = "site" };
        Config first = await configs.CreateAsync(new ConfigSpec { Annotations = annotations, Data = Bytes("1") });
        Config second = await configs.CreateVersionAsync("site", Bytes("2"));
        await configs.RemoveAsync(first.Id); // As 'docker config rm site' does.
        Config created = await configs.CreateAsync(new ConfigSpec { Annotations = annotations, Data = Bytes("3") });

        Assert.Equal(created.Id, await ConfigOfNewServiceAsync(manager, "a", "site"));
        Assert.Equal([second.Id, created.Id], (await configs.ListVersionsAsync("site")).Select(static c => c.Id));
        Config next = await configs.CreateVersionAsync("site", Bytes("4"));
        Assert.Equal("site.v3", next.Spec.Annotations.Name);
        Assert.Equal(next.Id, await ConfigOfNewServiceAsync(manager, "b", "site"));
    }

    [Fact]
    public async Task NewService_CredentialSpecInAConfig_GivesTheConfigToItsNodes()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Config config = await manager.Client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new Annotations { Name = "account" },
                Data = Bytes("{}"),
            }
        );

        ServiceHandle web = await manager.Client.Services.CreateAsync(
            ServiceBuilder.Replicated("web").Image("web:1").Container(static c => c.Security("credentialspec=config://account"))
        );
        web = await manager.Client.Services.EditAsync(web.Id, static spec => spec.Task.ForceUpdate++);

        ContainerSpec container = web.Spec.Task.Container;
        Assert.Equal(config.Id, container.Privileges.CredentialSpec.Config);
        Assert.Equal(
            new ConfigReference
            {
                ConfigId = config.Id,
                ConfigName = "account",
                Runtime = new RuntimeTarget(),
            },
            Assert.Single(container.Configs)
        );
    }

    [Fact]
    public async Task RemoveOldVersions_KeepsTheNewestAndThoseInUse()
    {
        await using TestManager manager = await TestManager.StartAsync();
        SecretOperations secrets = manager.Client.Secrets;
        await secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "password" },
                Data = Bytes("1"),
            }
        );
        await secrets.CreateVersionAsync("password", Bytes("2"));
        await manager.Client.Services.CreateAsync(
            ServiceBuilder.Replicated("web").Image("web:1").Container(static c => c.Secret("password", "password")).FollowSecret("password")
        );
        await secrets.CreateVersionAsync("password", Bytes("3"));
        await secrets.CreateVersionAsync("password", Bytes("4"));

        Assert.Equal(["password"], await secrets.RemoveOldVersionsAsync("password", keep: 2));

        // The other versions can still be found by the name of the first version.
        Assert.Equal(["password.v2", "password.v3", "password.v4"], await NamesAsync(manager, "password"));
        Assert.Equal("password.v5", (await secrets.CreateVersionAsync("password", Bytes("5"))).Spec.Annotations.Name);
    }

    [Fact]
    public async Task RemoveOldVersions_KeepsWhatARollbackNeeds()
    {
        await using TestManager manager = await TestManager.StartAsync();
        SecretOperations secrets = manager.Client.Secrets;
        await secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "password" },
                Data = Bytes("1"),
            }
        );
        await manager.Client.Services.CreateAsync(
            ServiceBuilder.Replicated("web").Image("web:1").Container(static c => c.Secret("password", "password"))
        );
        await secrets.CreateVersionAsync("password", Bytes("2"));
        await manager.Client.Services.EditAsync("web", static spec => spec.Task.Container.Secrets.Clear());

        Assert.Empty(await secrets.RemoveOldVersionsAsync("password", keep: 1));

        await manager.Client.Services.EditAsync("web", static spec => ServiceBuilder.From(spec).Replicas(2));
        Assert.Equal(2UL, (await manager.Client.Services.ResolveAsync("web")).Spec.Replicated.Replicas);
        Assert.Equal(["password"], await secrets.RemoveOldVersionsAsync("password", keep: 1));
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<string[]> NamesAsync(TestManager manager, string reference) =>
        [.. (await manager.Client.Secrets.ListVersionsAsync(reference)).Select(static s => s.Spec.Annotations.Name)];

    private static async Task<string> ConfigOfNewServiceAsync(TestManager manager, string name, string config) =>
        (
            await manager.Client.Services.CreateAsync(
                ServiceBuilder.Replicated(name).Image("web:1").Container(c => c.Config(config, "/site"))
            )
        )
            .Spec
            .Task
            .Container
            .Configs[0]
            .ConfigId;
}
