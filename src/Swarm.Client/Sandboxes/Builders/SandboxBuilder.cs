// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes a sandbox. Start with <see cref="Sandbox.Image"/> or <see cref="Sandbox.Process"/>.</summary>
public class SandboxBuilder : WorkloadBuilder
{
    internal SandboxBuilder()
        : base(lifetime: TaskSettings.DefaultLifetime) { }

    internal bool IsLifetimeChosen { get; set; }

    internal TimeSpan? IdleTimeout { get; set; }

    internal TimeSpan? SuspendAfter { get; set; }

    internal int? ReadyPort { get; set; }

    internal DataSnapshot? Snapshot { get; private init; }

    internal static SandboxBuilder ForSnapshot(DataSnapshot snapshot) =>
        new SandboxBuilder { Snapshot = snapshot }.Configure(static task => task.Container(static c => c.Image("snapshot")));

    /// <summary>Gets the labels to add to a fork.</summary>
    /// <exception cref="SwarmException">Something else was changed.</exception>
    internal IDictionary<string, string> BuildFork()
    {
        SandboxSpec spec = BuildSpec();
        SandboxSpec plain = ForSnapshot(Snapshot!).BuildSpec();
        plain.Labels.Add(
            spec.Labels.Where(static label => !label.Key.StartsWith("swarm.ext.v1.", StringComparison.Ordinal)).ToDictionary()
        );
        SwarmException.Require(
            spec.Equals(plain),
            "a fork has the settings of the workspace that its snapshot was taken of. Add only labels"
        );
        return spec.Labels;
    }

    internal SandboxSpec Build()
    {
        SwarmException.Require(Snapshot is null, "use FromSnapshot only with GetOrCreateAsync or CreateAsync");
        return BuildSpec();
    }

    private SandboxSpec BuildSpec()
    {
        SandboxSpec spec = Build(ServiceBuilder.From(Template));
        spec.IsLifetimeChosen = IsLifetimeChosen;
        spec.IdleTimeout = IdleTimeout?.ToDuration();
        spec.SuspendAfter = SuspendAfter?.ToDuration();
        if (Inputs.Sources.Count > 0)
        {
            TaskSettings.HoldLabel.Set(spec.Labels, true);
        }

        if (ReadyPort is { } port)
        {
            TaskSettings.ReadyPortLabel.Set(spec.Labels, port);
        }

        return spec;
    }
}
