// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds ad hoc Protobuf structs so that data with no API message type can be printed as JSON or with a template.</summary>
internal static class Structs
{
    /// <summary>Creates a message.</summary>
    /// <param name="fields">The field names and values.</param>
    /// <returns>The message.</returns>
    public static Struct Of(params (string Name, Value Value)[] fields)
    {
        var message = new Struct();
        foreach ((string name, Value value) in fields)
        {
            message.Fields.Add(name, value);
        }

        return message;
    }

    /// <summary>Creates a string value.</summary>
    public static Value Text(string text) => Value.ForString(text);

    /// <summary>Creates an RFC 3339 timestamp value.</summary>
    /// <param name="time">The time, or null if unknown.</param>
    public static Value Time(DateTimeOffset? time) =>
        time is { } known ? Value.ForString(Human.FormatTime(Timestamp.FromDateTimeOffset(known))) : Value.ForNull();

    /// <summary>Creates a list of messages.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="items">The objects to convert.</param>
    /// <param name="convert">Converts an object to a struct.</param>
    public static Value List<T>(IEnumerable<T> items, Func<T, Struct> convert) =>
        Value.ForList([.. items.Select(i => Value.ForStruct(convert(i)))]);
}
