// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>A snapshot of a custom resource. Modifying its spec or status has no effect on the cluster. Thread-safe.</summary>
/// <typeparam name="TSpec">The desired state, which clients write.</typeparam>
/// <typeparam name="TStatus">The observed state, which the reconciler reports.</typeparam>
public sealed class CustomResource<TSpec, TStatus>
    where TSpec : class
    where TStatus : class
{
    // Deserialized on first use, so that one unreadable resource cannot break a list, a watch or its own cleanup.
    // Lazy<TSpec> would force trimming annotations on every user of this type.
    private readonly Lazy<object> _spec;
    private readonly Lazy<object?> _status;

    /// <summary>Creates a snapshot for unit testing a reconciler.</summary>
    public CustomResource(string name, TSpec spec, TStatus? status = null)
        : this(() => spec, () => status, name) { }

    internal CustomResource(Func<TSpec> spec, Func<TStatus?> status, string name)
    {
        _spec = new(valueFactory: spec);
        _status = new(valueFactory: status);
        Name = name;
    }

    /// <summary>Gets the name, which is unique within the kind.</summary>
    public string Name { get; }

    /// <summary>Gets the unique ID. A resource that is deleted and recreated gets a new one.</summary>
    public string Id { get; init; } = "";

    /// <summary>Gets the desired state.</summary>
    /// <exception cref="SwarmException">The stored JSON does not match the type (FailedPrecondition).</exception>
    public TSpec Spec => (TSpec)_spec.Value;

    /// <summary>Gets the result of the last successful reconcile, or null if there has been none.</summary>
    /// <exception cref="SwarmException">The stored JSON does not match the type (FailedPrecondition).</exception>
    public TStatus? Status => (TStatus?)_status.Value;

    /// <summary>Gets a number that starts at 1, and increases when the spec changes or deletion is requested.</summary>
    public long Generation { get; init; } = 1;

    /// <summary>Gets the generation that <see cref="Status"/> describes, or 0 if there is no status yet.</summary>
    public long ObservedGeneration { get; init; }

    /// <summary>Gets whether deletion was requested and is waiting for the reconciler's cleanup.</summary>
    public bool IsDeleting { get; init; }

    /// <summary>Gets why the reconciler's last attempt at this generation failed, or null if it did not.</summary>
    public string? Error { get; init; }
}
