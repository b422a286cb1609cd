// Uses the two generated clients on the cluster at an address. See run.
using System.Runtime.CompilerServices;
using Microsoft.Kiota.Abstractions.Authentication;
using Microsoft.Kiota.Bundle;

using HttpClient http = new();
await UseNSwagAsync(new(args[0], http));
using DefaultRequestAdapter adapter = new(new AnonymousAuthenticationProvider()) { BaseUrl = args[0] };
await UseKiotaAsync(new(adapter));

static async Task UseNSwagAsync(NSwagApi.Client client)
{
    NSwagApi.AutopilotConfiguration read = await ReadAsync();
    NSwagApi.AutopilotConfigurationPayload changed = new() { MaxTrailingLogs = 251 };
    Require(await client.SetAutopilotConfigurationAsync(read.ModifyIndex, null, null, changed));
    Require(!await client.SetAutopilotConfigurationAsync(read.ModifyIndex, null, null, changed));
    Require(await ReadAsync() is { MaxTrailingLogs: 251, CleanupDeadServers: true });

    NSwagApi.Variable variable = new() { Items = new Dictionary<string, string> { ["key"] = "value" } };
    variable = await client.WriteVariableAsync("app/nswag", cas: 0, null, null, null, null, null, null, null, null, variable);
    Require(variable.CreateTime > int.MaxValue);

    Task<NSwagApi.AutopilotConfiguration> ReadAsync() =>
        client.GetAutopilotConfigurationAsync(null, null, null, null, null, null);
}

static async Task UseKiotaAsync(KiotaApi.ApiClient client)
{
    var configuration = client.V1.Operator.Autopilot.Configuration;
    long? index = (await configuration.GetAsync())?.ModifyIndex;
    KiotaApi.Models.AutopilotConfigurationPayload changed = new() { MaxTrailingLogs = 252 };
    Require(await configuration.PutAsync(changed, request => request.QueryParameters.Cas = index) is true);
    Require(await configuration.PutAsync(changed, request => request.QueryParameters.Cas = index) is false);
    Require((await configuration.GetAsync())?.MaxTrailingLogs == 252);
    Require((await client.V1.Operator.Raft.Configuration.GetAsync())?.Servers?.Count == 3);

    KiotaApi.Models.Variable? variable = new() { Items = new() { AdditionalData = { ["key"] = "value" } } };
    variable = await client.V1.Var["app/kiota"].PutAsync(variable, request => request.QueryParameters.Cas = 0);
    Require(variable?.CreateTime > int.MaxValue);
}

static void Require(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "") =>
    Console.WriteLine(holds ? $"ok: {condition}" : throw new InvalidOperationException($"not true: {condition}"));
