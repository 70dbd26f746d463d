// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

// Templates that read a task's secrets and configs.
public sealed partial class TaskTemplate
{
    /// <summary>
    /// Creates a template context for secrets and configs. It adds {{secret "target"}}, {{config "target"}} and {{env "NAME"}}, which read
    /// from the same task.
    /// </summary>
    /// <param name="environment">The spec's environment variables, as NAME=VALUE.</param>
    /// <param name="node">The node's host name and platform, or null if unknown.</param>
    /// <param name="getSecret">Looks up one of the task's secrets by ID.</param>
    /// <param name="getConfig">Looks up one of the task's configs by ID.</param>
    public static TaskTemplate ForPayloads(
        ClusterTask task,
        IEnumerable<string> environment,
        NodeDescription? node,
        Func<string, Secret> getSecret,
        Func<string, Config> getConfig
    ) =>
        ForPayloads(
            task,
            node,
            target => SecretAt(task, target, getSecret),
            target => ConfigAt(task, target, getConfig),
            name => Variable(environment, name)
        );

    /// <summary>
    /// Creates a template context for environment variables. It adds {{secret "target"}} and {{config "target"}}, which keeps secret data
    /// out of the spec. Trailing newlines are trimmed, as in shell command substitution.
    /// </summary>
    /// <param name="node">The node's host name and platform, or null if unknown.</param>
    /// <param name="getSecret">Looks up one of the task's secrets by ID.</param>
    /// <param name="getConfig">Looks up one of the task's configs by ID.</param>
    /// <returns>The template context.</returns>
    public static TaskTemplate ForVariables(
        ClusterTask task,
        NodeDescription? node,
        Func<string, Secret> getSecret,
        Func<string, Config> getConfig
    ) =>
        new(task, node)
        {
            Functions = new Dictionary<string, Func<string, string>>(StringComparer.Ordinal)
            {
                ["secret"] = target => ToVariable(SecretAt(task, target, getSecret)),
                ["config"] = target => ToVariable(ConfigAt(task, target, getConfig)),
            },
        };

    /// <summary>Validates a secret or config template before any task uses it.</summary>
    /// <exception cref="FormatException">The template is invalid. The message contains the expression and its position.</exception>
    internal static void ValidatePayload(ByteString data) =>
        ForPayloads(null, null, static _ => ByteString.Empty, static _ => ByteString.Empty, static _ => "").Expand(data);

    /// <summary>Expands a templated secret or config.</summary>
    /// <param name="data">The template. Binary data outside {{…}} is preserved.</param>
    /// <returns>The expanded data.</returns>
    /// <exception cref="FormatException">The template is invalid. The message contains the expression and its position.</exception>
    public ByteString Expand(ByteString data)
    {
        // Latin-1 maps each byte to one character, so binary data round-trips unchanged.
        return ByteString.CopyFrom(Expand(FromBytes(data)), Encoding.Latin1);
    }

    private static TaskTemplate ForPayloads(
        ClusterTask? task,
        NodeDescription? node,
        Func<string, ByteString> secret,
        Func<string, ByteString> config,
        Func<string, string> variable
    ) =>
        new(task, node)
        {
            Encode = static value => FromBytes(ByteString.CopyFromUtf8(value)),
            Functions = new Dictionary<string, Func<string, string>>(StringComparer.Ordinal)
            {
                ["secret"] = target => FromBytes(secret(ToText(target))),
                ["config"] = target => FromBytes(config(ToText(target))),
                ["env"] = name => FromBytes(ByteString.CopyFromUtf8(variable(ToText(name)))),
            },
        };

    private static string FromBytes(ByteString data) => Encoding.Latin1.GetString(data.Span);

    private static string ToText(string bytes) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(bytes));

    private static string ToVariable(ByteString data) =>
        data.Span.Contains((byte)0)
            ? throw new FormatException("an environment variable cannot contain binary data")
            : data.ToStringUtf8().TrimEnd('\n', '\r');

    private static ByteString SecretAt(ClusterTask task, string target, Func<string, Secret> getSecret)
    {
        IEnumerable<string> ids = task.Spec?.Container is { } container
            ? container.Secrets.Where(reference => reference.File?.Name == target).Select(static reference => reference.SecretId)
            : References(task, ResourceType.Secret).Where(id => DataVersion.IsNamed(getSecret(id).Spec.Annotations, target));
        return getSecret(ids.FirstOrDefault() ?? throw new FormatException($"the task has no secret with target '{target}'")).Spec.Data;
    }

    private static ByteString ConfigAt(ClusterTask task, string target, Func<string, Config> getConfig)
    {
        IEnumerable<string> ids = task.Spec?.Container is { } container
            ? container.Configs.Where(reference => reference.File?.Name == target).Select(static reference => reference.ConfigId)
            : References(task, ResourceType.Config).Where(id => DataVersion.IsNamed(getConfig(id).Spec.Annotations, target));
        return getConfig(ids.FirstOrDefault() ?? throw new FormatException($"the task has no config with target '{target}'")).Spec.Data;
    }

    private static IEnumerable<string> References(ClusterTask task, ResourceType type) =>
        (task.Spec?.ResourceReferences ?? [])
            .Where(reference => reference.ResourceType == type)
            .Select(static reference => reference.ResourceId);

    private static string Variable(IEnumerable<string> environment, string name) =>
        environment.FirstOrDefault(variable => variable.StartsWith(name + "=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "";
}
