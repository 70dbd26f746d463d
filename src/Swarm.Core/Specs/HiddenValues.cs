// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;

namespace Swarm.Core.Internal;

/// <summary>
/// Defines what read-only clients and dashboard users don't see in a spec: registry credentials, and the values of environment variables,
/// in-process settings, driver options and custom runtimes' payloads. Names stay visible. Arguments are never modified. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HiddenValues
{
    /// <summary>The text that replaces a setting's or an option's value.</summary>
    public const string Placeholder = "(hidden)";

    /// <summary>Gets a service spec without its hidden values.</summary>
    public static ServiceSpec? Remove(ServiceSpec? spec) => spec?.WithTask(Remove(spec.Task));

    /// <summary>Gets a task spec without its hidden values.</summary>
    public static TaskSpec? Remove(TaskSpec? spec)
    {
        TaskSpec? copy = spec?.Clone();
        HideOptions(copy?.LogDriver);
        if (copy?.Container is { } container)
        {
            container.PullOptions = null;
            KeepNames(container.Env);
            foreach (Mount mount in container.Mounts)
            {
                HideOptions(mount.VolumeOptions?.DriverConfig);
            }
        }
        else if (copy?.Generic?.Payload is { } payload)
        {
            copy.Generic.Payload = Remove(payload);
        }

        return copy;
    }

    /// <summary>Gets a volume spec without its hidden values.</summary>
    public static VolumeSpec? Remove(VolumeSpec? spec)
    {
        VolumeSpec? copy = spec?.Clone();
        HideOptions(copy?.Driver);
        return copy;
    }

    /// <summary>Gets a log driver without its hidden values.</summary>
    public static Driver? Remove(Driver? driver)
    {
        Driver? copy = driver?.Clone();
        HideOptions(copy);
        return copy;
    }

    /// <summary>Gets a sandbox's status without its hidden values.</summary>
    public static SandboxInfo Remove(SandboxInfo info)
    {
        SandboxInfo copy = info.Clone();
        KeepNames(copy.Variables);
        return copy;
    }

    private static Any Remove(Any payload)
    {
        try
        {
            if (payload.TryRead(out ProcessSpec? process))
            {
                KeepNames(process.Env);
                return new Any { TypeUrl = payload.TypeUrl, Value = process.ToByteString() };
            }

            if (payload.TryRead(out InProcessSpec? work))
            {
                Hide(work.Settings, work.Settings.Keys);
                return new Any { TypeUrl = payload.TypeUrl, Value = work.ToByteString() };
            }
        }
        catch (InvalidProtocolBufferException)
        {
            // A payload that can't be parsed is hidden like any unknown one.
        }

        return new Any { TypeUrl = payload.TypeUrl };
    }

    private static void KeepNames(IList<string> variables)
    {
        for (int i = 0; i < variables.Count; i++)
        {
            variables[i] = variables[i].Split('=')[0];
        }
    }

    // Mount options and log drivers take passwords and tokens. The type says whether a volume is local.
    private static void HideOptions(Driver? driver)
    {
        if (driver is not null)
        {
            Hide(driver.Options, driver.Options.Keys.Where(static key => key != "type"));
        }
    }

    private static void Hide(IDictionary<string, string> values, IEnumerable<string> keys)
    {
        foreach (string key in keys.ToList())
        {
            values[key] = Placeholder;
        }
    }
}
