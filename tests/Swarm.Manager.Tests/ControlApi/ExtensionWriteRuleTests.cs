// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the rules that apply only to transactions in application code.</summary>
public sealed class ExtensionWriteRuleTests
{
    [Fact]
    public async Task Create_Accepted()
    {
        StoreView state = await WriteAsync(static (tx, _) => Create(tx, tx.Ids.NewId()));

        Assert.NotNull(state.GetByName<Secret>("created"));
    }

    [Fact]
    public async Task Update_Accepted()
    {
        StoreView state = await WriteAsync(static (tx, secret) => tx.Update(Relabel(secret)));

        Assert.Equal("blue", state.GetByName<Secret>("stored")!.Spec.Annotations.Labels["team"]);
    }

    [Fact]
    public async Task WriteId_Rejected() => await ControlRules.WriteId.RejectsAsync(() => WriteAsync(static (tx, _) => Create(tx, "../x")));

    [Fact]
    public async Task WriteInPlace_Rejected() =>
        await ControlRules.WriteInPlace.RejectsAsync(() => WriteAsync(static (tx, secret) => tx.Update(secret)));

    [Fact]
    public async Task WriteManagedField_Rejected() =>
        await ControlRules.WriteManagedField.RejectsAsync(() =>
            WriteAsync(static (tx, secret) => tx.Update(Relabel(secret).WithInternal(true)))
        );

    [Fact]
    public async Task WriteUnsupported_Rejected() =>
        await ControlRules.WriteUnsupported.RejectsAsync(() =>
            WriteAsync(static (tx, _) => tx.Create(new ClusterTask { Id = tx.Ids.NewId() }))
        );

    private static void Create(IStoreTransaction tx, string id) => tx.Create(new Secret { Id = id, Spec = Specs.Secret("created") });

    private static Secret Relabel(Secret secret)
    {
        SecretSpec spec = secret.Spec.Clone();
        spec.Annotations.Labels["team"] = "blue";
        return secret.WithSpec(spec);
    }

    private static async Task<StoreView> WriteAsync(Action<IStoreTransaction, Secret> write)
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        string id = (await harness.CreateSecretAsync("stored")).Id;
        await harness.Writer.SubmitAsync("test", tx => write(new AdmittedTransaction(tx, harness.Admission), tx.Get<Secret>(id)!));
        return harness.State;
    }
}
