// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes a sandbox. Start with <see cref="Sandbox.Image"/> or <see cref="Sandbox.Process"/>.</summary>
[Experimental("SWARM001")]
public class SandboxBuilder : WorkloadBuilder
{
    internal SandboxBuilder()
        : base(lifetime: TaskSettings.DefaultLifetime) { }

    internal bool IsLifetimeChosen { get; set; }

    internal TimeSpan? IdleTimeout { get; set; }

    internal TimeSpan? SuspendAfter { get; set; }

    internal int? ReadyPort { get; set; }

    internal SandboxSpec Build()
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
