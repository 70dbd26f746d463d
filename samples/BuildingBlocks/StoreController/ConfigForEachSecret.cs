// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Samples.StoreController;

/// <summary>
/// Creates a config with the same name for each secret. Like any controller, it writes only what differs from the desired state.
/// </summary>
internal sealed class ConfigForEachSecret : IController
{
    public string Name => "config-for-each-secret";

    public void Initialize(IControllerInitContext context) { }

    public void OnChanged(in StoreChange change, IStoreReader head) { }

    public bool Reconcile(IControllerContext context)
    {
        string[] names = [.. context.Head.All<Secret>().Select(secret => secret.Spec.Annotations.Name)];
        foreach (string name in names.Where(name => context.Head.GetByName<Config>(name) is null))
        {
            if (
                !context.TryUpdate(tx =>
                    tx.Create(
                        new Config
                        {
                            Id = tx.Ids.NewId(),
                            Spec = new() { Annotations = new() { Name = name } },
                        }
                    )
                )
            )
            {
                return true; // Batch full; continue on the next pass.
            }
        }

        return false;
    }
}
