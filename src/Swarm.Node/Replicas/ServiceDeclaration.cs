// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security.Cryptography;
using Google.Protobuf;
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>A versioned service declared by the application. Immutable.</summary>
internal sealed class ServiceDeclaration
{
    /// <summary>
    /// The label that holds the declaration's version and spec digest, so that a changed declaration is detected even after an operator has
    /// edited the service.
    /// </summary>
    public const string Label = ScaledReplicas.DeclarationLabel;

    /// <summary>
    /// The label that holds the start time of the process that wrote the service, in Unix milliseconds. Set only when precedence is not
    /// decided by version.
    /// </summary>
    public const string StartLabel = ScaledReplicas.DeclarationStartLabel;

    // The SDK gives this version to projects that do not set one.
    private const string DefaultVersion = "1.0.0";

    private readonly ServiceSpec _declared;
    private readonly NuGetVersion _version;
    private readonly string _digest;

    /// <summary>Creates a declaration.</summary>
    /// <param name="spec">The service spec, which is copied.</param>
    /// <param name="version">The version of the declaration.</param>
    public ServiceDeclaration(ServiceSpec spec, NuGetVersion version)
    {
        _declared = spec.Clone();
        _version = version;
        Spec = spec.Clone();
        Spec.Annotations ??= new Annotations();
        if (Spec.Task is { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic, Generic.Kind: RuntimePlugins.InProcess })
        {
            // In-process tasks run application code, so constrain them to nodes with the same version.
            Spec.Task.Placement ??= new Placement();
            Spec.Task.Placement.Constraints.Add($"{ApplicationLabels.ConstraintPrefix}{Name} == {Version}");
        }

        _digest = GetDigest(Spec);
        Spec.Annotations.Labels[Label] = $"{Version} {_digest}";
    }

    /// <summary>Gets the spec to store in the cluster. Do not change it.</summary>
    public ServiceSpec Spec { get; }

    public string Name => Spec.Annotations.Name;

    public string Version => _version.ToNormalizedString();

    /// <summary>Gets the engine label that marks nodes declaring this service. Its value is the version.</summary>
    public string EngineLabel => ApplicationLabels.ServicePrefix + Name;

    /// <summary>Creates a declaration with the same version and a changed spec.</summary>
    /// <param name="change">Builds the new spec from a copy of the declared one.</param>
    public ServiceDeclaration With(Func<ServiceSpec, ServiceSpec> change) => new(change(_declared.Clone()), _version);

    /// <summary>Compares the declaration with the service in the cluster.</summary>
    /// <param name="stored">The stored spec of the service with the same name.</param>
    public DeclarationStatus GetStatus(ServiceSpec stored)
    {
        string[] label = stored.Annotations.Labels.TryGetValue(Label, out string? text) ? text.Split(' ') : [];
        if (label.Length != 2 || !NuGetVersion.TryParse(label[0], out NuGetVersion? version))
        {
            return DeclarationStatus.Foreign;
        }

        int order = _version.CompareTo(version);
        if (order > 0)
        {
            return DeclarationStatus.Newer;
        }

        if (order < 0)
        {
            return DeclarationStatus.Outdated;
        }

        if (label[1] == _digest)
        {
            return DeclarationStatus.Current;
        }

        return DeclarationStatus.Changed;
    }

    /// <summary>
    /// Checks whether this declaration supersedes the stored service. A higher version always does. In development or with the default
    /// version, where versions aren't incremented, the most recently started process wins.
    /// </summary>
    public bool Replaces(ServiceSpec stored, ApplicationStart start) =>
        GetStatus(stored) switch
        {
            DeclarationStatus.Newer => true,
            DeclarationStatus.Changed => IsUnversioned(start) && IsLater(start, stored),
            DeclarationStatus.Outdated => start.IsDevelopment && IsLater(start, stored),
            _ => false,
        };

    /// <summary>Creates the spec that this process writes to the cluster.</summary>
    public ServiceSpec CreateSpec(ApplicationStart start)
    {
        ServiceSpec spec = Spec.Clone();
        if (IsUnversioned(start))
        {
            spec.Annotations.Labels[StartLabel] = start.Time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        }

        return spec;
    }

    /// <summary>Overwrites the stored settings if this declaration supersedes them.</summary>
    public void ApplyTo(ServiceSpec stored, ApplicationStart start = default)
    {
        // Another manager may have updated the service since it was read.
        if (Replaces(stored, start))
        {
            Overwrite(stored, start);
        }
    }

    /// <summary>Checks whether a node has the stored service's version and is either running or able to come back.</summary>
    public bool MayRunVersionOf(Api.Objects.Node node, ServiceSpec stored) =>
        !(node.IsEphemeral() && node.Status?.State == NodeStatus.Types.State.Down)
        && node.Description?.Engine?.Labels.GetValueOrDefault(EngineLabel) == stored.Annotations.Labels[Label].Split(' ')[0];

    /// <summary>Overwrites a service that has a different version, unless it has been redeclared since it was read.</summary>
    public void TakeOver(ServiceSpec stored, ServiceSpec read, ApplicationStart start)
    {
        if (stored.Annotations.Labels.GetValueOrDefault(Label) == read.Annotations.Labels[Label])
        {
            Overwrite(stored, start);
        }
    }

    private void Overwrite(ServiceSpec stored, ApplicationStart start)
    {
        // Preserve a batch job's force-update counter, because changing it would trigger a run.
        TaskSpec task = BatchJobRuns.IsBatchJob(Spec) ? Spec.Task.WithForceUpdate(stored.Task.ForceUpdate) : Spec.Task;
        ServiceSpec deployed = BatchJobSchedule.PreservePausedState(ScaledReplicas.Deploy(CreateSpec(start), stored), stored);
        stored.Annotations = deployed.Annotations;
        stored.Task = task;
        stored.Endpoint = Spec.Endpoint;
        stored.Update = Spec.Update;
        stored.Rollback = Spec.Rollback;
        switch (Spec.ModeCase)
        {
            case ServiceSpec.ModeOneofCase.Replicated:
                stored.Replicated = deployed.Replicated;
                break;
            case ServiceSpec.ModeOneofCase.Global:
                stored.Global = Spec.Global;
                break;
            case ServiceSpec.ModeOneofCase.ReplicatedJob:
                stored.ReplicatedJob = Spec.ReplicatedJob;
                break;
            case ServiceSpec.ModeOneofCase.GlobalJob:
                stored.GlobalJob = Spec.GlobalJob;
                break;
        }
    }

    private bool IsUnversioned(ApplicationStart start) => start.IsDevelopment || Version == DefaultVersion;

    // A process that is starting now is always the latest. Otherwise compare start times, so that a worker promoted weeks later can't
    // reinstate old code.
    private static bool IsLater(ApplicationStart start, ServiceSpec stored) =>
        start.IsNow
        || !long.TryParse(stored.Annotations.Labels.GetValueOrDefault(StartLabel), CultureInfo.InvariantCulture, out long other)
        || start.Time.ToUnixTimeMilliseconds() > other;

    private static string GetDigest(ServiceSpec spec)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true) { Deterministic = true })
        {
            spec.WriteTo(output);
        }

        return Convert.ToHexStringLower(SHA256.HashData(bytes.ToArray()).AsSpan(0, 8));
    }
}

/// <summary>Describes the startup of the process that declares services.</summary>
/// <param name="Time">The start time.</param>
/// <param name="IsNow">True during startup, or false if the node becomes a manager later.</param>
/// <param name="IsDevelopment">True in the Development environment.</param>
internal readonly record struct ApplicationStart(DateTimeOffset Time, bool IsNow, bool IsDevelopment);

/// <summary>How a declaration compares to the stored service of the same name.</summary>
internal enum DeclarationStatus
{
    /// <summary>The stored service was declared with the same version and spec, though an operator may have edited it since.</summary>
    Current,

    /// <summary>The declaration has a higher version, so it replaces the spec in the cluster.</summary>
    Newer,

    /// <summary>The stored service has a higher version.</summary>
    Outdated,

    /// <summary>The versions match, but the specs differ.</summary>
    Changed,

    /// <summary>The stored service did not come from a declaration.</summary>
    Foreign,
}
