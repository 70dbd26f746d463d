// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Catches invalid templates and oversized arguments or environment variables, which would otherwise fail every task.</summary>
internal static class TemplateValidator
{
    // Linux's MAX_ARG_STRLEN, minus the null terminator.
    private const int MaxTextBytes = (128 * 1024) - 1;

    /// <summary>Rejects a service whose task contains an invalid template.</summary>
    /// <param name="spec">The spec. Its process payload must be valid.</param>
    public static void Service(ServiceSpec spec)
    {
        var template = new TaskTemplate(Sample(spec), node: null);

        // Stub out secrets and configs, which are not available yet.
        Variables(
            spec,
            new TaskTemplate(Sample(spec), node: null)
            {
                Functions = new Dictionary<string, Func<string, string>>(StringComparer.Ordinal)
                {
                    ["secret"] = static _ => "",
                    ["config"] = static _ => "",
                },
            }
        );
        foreach (string argument in Arguments(spec.Task))
        {
            TextLength(argument, "an argument");
        }

        Text(template, Process(spec.Task)?.Dir ?? "", "the working directory");
        if (spec.Task.Container is { } container)
        {
            Text(template, container.Hostname, "the host name");
            foreach (Mount mount in container.Mounts)
            {
                Text(template, mount.Source, $"the source of mount {mount.Target}");
                Text(template, mount.Target, $"the target of mount {mount.Target}");
                All(template, mount.VolumeOptions?.Labels, $"volume label of mount {mount.Target}:");
                All(template, mount.VolumeOptions?.DriverConfig?.Options, $"volume option of mount {mount.Target}:");
            }
        }
    }

    /// <summary>Rejects a secret or config with an invalid template.</summary>
    /// <param name="templating">The templating driver, or null if the data is not a template.</param>
    /// <param name="kind">The object kind to use in the error message.</param>
    public static void Data(ByteString data, Driver? templating, string kind)
    {
        if (templating is null)
        {
            return;
        }

        SpecRules.TemplatingLanguage.Require(templating.Name == SwarmDefaults.TemplateDriver, kind, templating.Name);
        Check(() => TaskTemplate.ValidatePayload(data), $"the {kind}");
    }

    /// <summary>Rejects a service whose environment variable, secret or config templates refer to missing values.</summary>
    public static void Data(ServiceSpec spec, IReadOnlyDictionary<string, Secret> secrets, IReadOnlyDictionary<string, Config> configs)
    {
        Variables(spec, TaskTemplate.ForVariables(Sample(spec), node: null, id => secrets[id], id => configs[id]));
        var template = TaskTemplate.ForPayloads(Sample(spec), Environment(spec.Task), node: null, id => secrets[id], id => configs[id]);
        foreach (Secret secret in secrets.Values.Where(static secret => secret.Spec.Templating?.Name == SwarmDefaults.TemplateDriver))
        {
            Check(() => template.Expand(secret.Spec.Data), $"secret {secret.Spec.Annotations?.Name}");
        }

        foreach (Config config in configs.Values.Where(static config => config.Spec.Templating?.Name == SwarmDefaults.TemplateDriver))
        {
            Check(() => template.Expand(config.Spec.Data), $"config {config.Spec.Annotations?.Name}");
        }
    }

    private static void Variables(ServiceSpec spec, TaskTemplate template)
    {
        foreach (string variable in Environment(spec.Task))
        {
            string name = variable.Split('=')[0];
            string value = variable[name.Length..];
            string what = $"environment variable {name}";
            Check(() => value = template.Expand(value), what);
            TextLength(name + value, what);
        }
    }

    // The kernel refuses to start a process with an oversized argument or variable.
    private static void TextLength(string text, string what)
    {
        const int MaxName = 100;
        int bytes = Encoding.UTF8.GetByteCount(text);
        SpecRules.TextLength.Require(bytes <= MaxTextBytes, what.Length > MaxName ? what[..MaxName] + "…" : what, bytes, MaxTextBytes);
    }

    // Only the service's labels matter here. Every task has the other fields, and their values do not affect validation.
    private static ClusterTask Sample(ServiceSpec spec) => new() { Spec = spec.Task, ServiceAnnotations = spec.Annotations };

    private static IEnumerable<string> Environment(TaskSpec task) => task.Container?.Env ?? Process(task)?.Env ?? [];

    private static IEnumerable<string> Arguments(TaskSpec task)
    {
        if (task.Container is { } container)
        {
            return [.. container.Command, .. container.Args, .. container.Healthcheck?.Test ?? []];
        }

        if (Process(task) is { } process)
        {
            return [process.Command, .. process.Args];
        }

        return [];
    }

    private static ProcessSpec? Process(TaskSpec task) =>
        task.Generic?.Payload is { } payload
        && string.Equals(task.Generic.Kind, RuntimeNames.Process, StringComparison.OrdinalIgnoreCase)
        && payload.TryRead(out ProcessSpec? process)
            ? process
            : null;

    private static void All(TaskTemplate template, IDictionary<string, string>? values, string what)
    {
        foreach ((string key, string value) in values ?? new Dictionary<string, string>(StringComparer.Ordinal))
        {
            Text(template, value, $"{what} {key}");
        }
    }

    private static void Text(TaskTemplate template, string text, string what) => Check(() => template.Expand(text), what);

    private static void Check(Action expand, string what)
    {
        try
        {
            expand();
        }
        catch (FormatException e)
        {
            throw SpecRules.Template.Rejection(what, e.Message);
        }
    }
}
