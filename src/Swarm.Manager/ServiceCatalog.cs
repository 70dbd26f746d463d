// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>A list of gRPC services that are bound on first use. Thread-safe once all services have been added.</summary>
/// <remarks>
/// Binding a method loads generic types for its messages, once per interceptor layer. That costs several megabytes for the whole API, of
/// which a single host calls very little. Enumerating the list binds everything.
/// </remarks>
internal sealed class ServiceCatalog : IReadOnlyList<ServerServiceDefinition>, IMethodCatalog
{
    private readonly List<Entry> _entries = [];

    /// <summary>Wraps some or all of a service's methods. It always receives the full names of all of them.</summary>
    public delegate ServerServiceDefinition Wrapper(ServerServiceDefinition methods, IReadOnlyList<string> allNames);

    public int Count => _entries.Count;

    /// <summary>Gets the number of services that have not been created yet.</summary>
    public int UnboundCount => _entries.Count(static entry => !entry.Service.IsValueCreated);

    public ServerServiceDefinition this[int index] => _entries[index].Bind(null)!;

    /// <summary>Adds a service without binding it.</summary>
    /// <param name="name">The full name: <c>package.Service</c>.</param>
    /// <param name="bind">Called at most once, on any thread.</param>
    /// <param name="interceptor">The innermost interceptor, if any.</param>
    public void Add(string name, Func<ServerServiceDefinition> bind, Interceptor? interceptor = null) =>
        _entries.Add(new Entry($"/{name}/", new(bind), (methods, _) => interceptor is null ? methods : methods.With(interceptor)));

    /// <summary>Adds an existing definition, whose methods may belong to any service.</summary>
    public void Add(ServerServiceDefinition service) => _entries.Add(new Entry("/", new(service), static (methods, _) => methods));

    public ServiceCatalog Wrap(Wrapper outer)
    {
        var wrapped = new ServiceCatalog();
        foreach (Entry entry in _entries)
        {
            wrapped._entries.Add(entry with { Wrap = (methods, names) => outer(entry.Wrap(methods, names), names) });
        }

        return wrapped;
    }

    public static ServiceCatalog Combine(ServiceCatalog first, ServiceCatalog second)
    {
        var both = new ServiceCatalog();
        both._entries.AddRange(first._entries);
        both._entries.AddRange(second._entries);
        return both;
    }

    public ServerServiceDefinition? BindMethod(string method)
    {
        foreach (Entry entry in _entries)
        {
            if (method.StartsWith(entry.Prefix, StringComparison.Ordinal) && entry.Bind(method) is { } bound)
            {
                return bound;
            }
        }

        return null;
    }

    public IEnumerator<ServerServiceDefinition> GetEnumerator() => _entries.Select(static entry => entry.Bind(null)!).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private sealed record Entry(string Prefix, Lazy<ServerServiceDefinition> Service, Wrapper Wrap)
    {
        // Null selects all methods.
        public ServerServiceDefinition? Bind(string? method)
        {
            var filter = new MethodFilter(method);
            Service.Value.BindService(filter);
            return method is null || filter.Names.Contains(method) ? Wrap(filter.Selected.Build(), filter.Names) : null;
        }
    }

    private sealed class MethodFilter(string? wanted) : ServiceBinderBase
    {
        public List<string> Names { get; } = [];

        public ServerServiceDefinition.Builder Selected { get; } = ServerServiceDefinition.CreateBuilder();

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, UnaryServerMethod<TIn, TOut>? handler) =>
            Visit(method)?.AddMethod(method, handler!);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ClientStreamingServerMethod<TIn, TOut>? handler) =>
            Visit(method)?.AddMethod(method, handler!);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ServerStreamingServerMethod<TIn, TOut>? handler) =>
            Visit(method)?.AddMethod(method, handler!);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, DuplexStreamingServerMethod<TIn, TOut>? handler) =>
            Visit(method)?.AddMethod(method, handler!);

        private ServerServiceDefinition.Builder? Visit(IMethod method)
        {
            Names.Add(method.FullName);
            return wanted is null || wanted == method.FullName ? Selected : null;
        }
    }
}
