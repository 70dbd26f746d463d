// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Adds resource kinds, controllers, gRPC methods and backup rules to a manager. Register it on every manager.</summary>
public abstract class ManagerFeature
{
    private readonly Lazy<FeatureBuilder> _declared;

    /// <summary>Initializes a new instance.</summary>
    protected ManagerFeature() => _declared = new Lazy<FeatureBuilder>(Declare);

    /// <summary>Gets the unique name, of 1 to 63 printable characters. It is stored with the feature's data, so never change it.</summary>
    public abstract string Name { get; }

    /// <summary>Gets what <see cref="Configure"/> declared.</summary>
    internal FeatureBuilder Declared => _declared.Value;

    /// <summary>Declares what the feature adds. Called once, when the feature is registered, on workers as well as managers.</summary>
    public abstract void Configure(FeatureBuilder builder);

    // A broken feature must not silence the alerts for the rest of the cluster.
    internal (string Kind, string Subject)[] FindProblems(IStoreReader state, IEnumerable<ManagerMember> managers)
    {
        try
        {
            return [.. Declared.FindProblems?.Invoke(state, managers) ?? []];
        }
        catch (Exception)
        {
            return [("feature-failed", Name)];
        }
    }

    private FeatureBuilder Declare()
    {
        var builder = new FeatureBuilder();
        Configure(builder);
        return builder;
    }
}
