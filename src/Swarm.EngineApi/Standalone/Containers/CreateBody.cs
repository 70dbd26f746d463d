// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>
/// Wraps the body of a container, network or volume create request. Extracts the placement conditions and rewrites cluster-wide references
/// to engine-local ones, leaving all other fields untouched.
/// </summary>
internal sealed class CreateBody
{
    private const string ConstraintVariable = "constraint:";
    private const string AffinityVariable = "affinity:";
    private const string ConstraintsLabel = "com.docker.swarm.constraints";
    private const string AffinitiesLabel = "com.docker.swarm.affinities";

    private readonly List<string> _constraints;
    private readonly List<string> _affinities;

    /// <summary>
    /// Reads the placement conditions from environment variables and labels. As in Classic Swarm, the engine receives them only as labels.
    /// </summary>
    /// <param name="json">The request body, which is modified in place.</param>
    /// <exception cref="EngineApiException">A label is not valid.</exception>
    public CreateBody(JsonObject json)
    {
        Json = json;
        _constraints = ReadLabel(ConstraintsLabel);
        _affinities = ReadLabel(AffinitiesLabel);
        if (json["Env"] is JsonArray variables)
        {
            MoveVariables(variables, ConstraintVariable, _constraints, ConstraintsLabel);
            MoveVariables(variables, AffinityVariable, _affinities, AffinitiesLabel);
        }
    }

    /// <summary>Gets the body to send to the engine.</summary>
    public JsonObject Json { get; }

    /// <summary>Gets the constraints on the engine's properties and labels.</summary>
    /// <exception cref="EngineApiException">A condition is not valid.</exception>
    public IReadOnlyList<PlacementExpression> Constraints =>
        [.. _constraints.Select(static c => PlacementExpression.Parse("constraint", c))];

    /// <summary>Gets the affinities to other containers and images.</summary>
    /// <exception cref="EngineApiException">A condition is not valid.</exception>
    public IReadOnlyList<PlacementExpression> Affinities => [.. _affinities.Select(static a => PlacementExpression.Parse("affinity", a))];

    /// <summary>Determines whether a network is built into every engine.</summary>
    public static bool IsBuiltIn(string network) => network is "" or "default" or "bridge" or "host" or "none" or "nat";

    /// <summary>Gets the objects that the container uses.</summary>
    public IReadOnlySet<(ReferenceKind Kind, string Name)> GetReferences()
    {
        var references = new HashSet<(ReferenceKind, string)>();
        RewriteReferences(
            (kind, name) =>
            {
                references.Add((kind, name));
                return name;
            }
        );
        return references;
    }

    /// <summary>Rewrites the references to other objects.</summary>
    /// <param name="change">A function that maps an object's kind and name to its new name.</param>
    public void RewriteReferences(Func<ReferenceKind, string, string> change)
    {
        if (Json["HostConfig"] is JsonObject host)
        {
            ChangeModes(host, change);
            ChangeItems(host, "VolumesFrom", source => ChangeStart(source, name => change(ReferenceKind.Container, name)));
            ChangeItems(host, "Links", link => ChangeLink(link, change));
            ChangeItems(host, "Binds", bind => IsPath(bind) ? bind : ChangeStart(bind, name => change(ReferenceKind.Volume, name)));
            foreach (JsonObject mount in host.GetItems("Mounts").OfType<JsonObject>())
            {
                if (mount.GetText("Type") == "volume" && mount.GetText("Source") is { Length: > 0 } volume)
                {
                    mount["Source"] = change(ReferenceKind.Volume, volume);
                }
            }
        }

        if (Json["NetworkingConfig"].Get("EndpointsConfig") is JsonObject endpoints)
        {
            foreach ((string network, JsonNode? endpoint) in endpoints.Where(static e => !IsBuiltIn(e.Key)).ToArray())
            {
                if (endpoint is JsonObject settings)
                {
                    ChangeItems(settings, "Links", link => ChangeLink(link, change));
                }

                endpoints.Remove(network);
                endpoints[change(ReferenceKind.Network, network)] = endpoint;
            }
        }
    }

    private static bool IsPath(string bind) =>
        bind.Length == 0 || bind[0] is '/' or '.' or '~' or '\\' || !bind.Contains(':', StringComparison.Ordinal);

    private static void ChangeModes(JsonObject host, Func<ReferenceKind, string, string> change)
    {
        const string Container = "container:";
        foreach (string field in (string[])["NetworkMode", "PidMode", "IpcMode"])
        {
            string mode = host.GetText(field);
            if (mode.StartsWith(Container, StringComparison.Ordinal))
            {
                host[field] = Container + change(ReferenceKind.Container, mode[Container.Length..]);
            }
            else if (field == "NetworkMode" && !IsBuiltIn(mode))
            {
                host[field] = change(ReferenceKind.Network, mode);
            }
        }
    }

    private static void ChangeItems(JsonObject host, string field, Func<string, string> change)
    {
        if (host[field] is JsonArray items)
        {
            host[field] = new JsonArray([.. items.Select(item => (JsonNode?)change(item.AsText()))]);
        }
    }

    // Rewrites only the name in "name:options".
    private static string ChangeStart(string text, Func<string, string> change)
    {
        int end = text.IndexOf(':', StringComparison.Ordinal);
        return end < 0 ? change(text) : change(text[..end]) + text[end..];
    }

    // The alias defaults to the linked container's name.
    private static string ChangeLink(string link, Func<ReferenceKind, string, string> change)
    {
        string[] parts = link.TrimStart('/').Split(':', 2);
        string alias = parts.Length > 1 ? parts[1] : parts[0][(parts[0].LastIndexOf('/') + 1)..];
        return $"{change(ReferenceKind.Container, parts[0])}:{alias}";
    }

    private void MoveVariables(JsonArray variables, string prefix, List<string> conditions, string label)
    {
        string[] found = [.. variables.Select(static v => v.AsText()).Where(v => v.StartsWith(prefix, StringComparison.Ordinal))];
        if (found.Length == 0)
        {
            return;
        }

        variables.RemoveAll(v => v.AsText().StartsWith(prefix, StringComparison.Ordinal));
        conditions.AddRange(found.Select(v => v[prefix.Length..]));
        if (Json["Labels"] is not JsonObject labels)
        {
            labels = new JsonObject();
            Json["Labels"] = labels;
        }

        labels[label] = JsonFields.WriteText(new JsonArray([.. conditions.Select(static c => (JsonNode?)c)]));
    }

    private List<string> ReadLabel(string label)
    {
        string text = Json["Labels"].GetText(label);
        if (text.Length == 0)
        {
            return [];
        }

        if (JsonFields.Parse(Encoding.UTF8.GetBytes(text)) is JsonArray items)
        {
            return [.. items.Select(static i => i.AsText())];
        }

        throw EngineApiException.BadRequest($"invalid label {label}: use a list, for example [\"storage==ssd\"]");
    }
}

/// <summary>The kinds of objects that a new container can reference. The container must run on the engine that hosts them.</summary>
internal enum ReferenceKind
{
    /// <summary>A container that is linked to, or whose namespaces or volumes are shared.</summary>
    Container,

    /// <summary>A user-defined network.</summary>
    Network,

    /// <summary>A named volume.</summary>
    Volume,
}
