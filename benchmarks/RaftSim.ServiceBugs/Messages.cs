using System.Text.Json.Serialization;

namespace RaftSim.ServiceBugs;

[JsonDerivedType(typeof(Put), "put"), JsonDerivedType(typeof(Append), "append"), JsonDerivedType(typeof(Create), "create")]
[JsonDerivedType(typeof(Delete), "delete"), JsonDerivedType(typeof(Purge), "purge"), JsonDerivedType(typeof(Sweep), "sweep")]
[JsonDerivedType(typeof(Push), "push"), JsonDerivedType(typeof(Pop), "pop"), JsonDerivedType(typeof(Increment), "increment")]
[JsonDerivedType(typeof(Lease), "lease"), JsonDerivedType(typeof(Evict), "evict"), JsonDerivedType(typeof(Deposit), "deposit")]
internal abstract record StoreCommand;

internal abstract record KeyCommand(string Key) : StoreCommand;

internal sealed record Put(string Key, string Value) : KeyCommand(Key);

internal sealed record Append(string Key, string Value) : KeyCommand(Key);

internal sealed record Create(string Key, string Value) : KeyCommand(Key);

internal sealed record Delete(string Key) : KeyCommand(Key);

/// <summary>Deletes a key, if it has a given value or none is given.</summary>
internal sealed record Purge(string Key, string? IfValue) : KeyCommand(Key);

internal sealed record Sweep(ulong FencingToken) : StoreCommand;

internal sealed record Push(string Job) : StoreCommand;

internal sealed record Pop : StoreCommand;

internal sealed record Increment : StoreCommand;

internal sealed record Lease(string Name, int Milliseconds) : StoreCommand;

internal sealed record Evict : StoreCommand;

internal sealed record Deposit(string Amount) : StoreCommand;

[JsonDerivedType(typeof(Get), "get"), JsonDerivedType(typeof(IsHeld), "held"), JsonDerivedType(typeof(GetCount), "count")]
[JsonDerivedType(typeof(FindKey), "find")]
internal abstract record StoreQuery;

internal sealed record Get(string Key) : StoreQuery;

internal sealed record IsHeld(string Name) : StoreQuery;

internal sealed record GetCount : StoreQuery;

internal sealed record FindKey(string Value) : StoreQuery;

[JsonSerializable(typeof(StoreState)), JsonSerializable(typeof(StoreCommand)), JsonSerializable(typeof(StoreQuery))]
internal sealed partial class StoreJson : JsonSerializerContext;
